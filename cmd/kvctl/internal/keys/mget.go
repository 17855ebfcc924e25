package keys

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) mgetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mget KEY...",
		Short: "Print the values of several keys",
		Args: func(cmd *cobra.Command, args []string) error {
			return session.Named("KEY")(cmd, args[:min(len(args), 1)])
		},
	}
	o := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, key := range args {
			if err := session.Usage(client.CheckKey(key)); err != nil {
				return err
			}
		}
		return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
			results, err := mgetWithTypes(ctx, c, args)
			if err != nil {
				return err
			}
			if *o == session.AsTable {
				return printValues(k.Stdout, args, results)
			}
			for i, r := range results {
				value := client.Value{Data: r.Value, Version: r.Version, TTL: time.Duration(r.TTL) * time.Millisecond}
				if err := k.printEntry(args[i], r.Found, r.Type, value); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return cmd
}

// printValues prints a line for each key. What is not text is quoted.
func printValues(w io.Writer, keys []string, results []api.Result) error {
	readable := func(b []byte) string {
		if text, _ := api.Text(b); text != nil && !strings.Contains(*text, "\n") {
			return session.Cell(w, *text)
		}
		return strconv.Quote(string(b))
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	for i, key := range keys {
		value := "(absent)"
		if results[i].Type != "" {
			value = "(" + results[i].Type + ")"
		} else if results[i].Found {
			value = readable(results[i].Value)
		}
		fmt.Fprintf(tw, "%s\t%s\n", session.PrintableName(w, readable([]byte(key))), value)
	}
	return tw.Flush()
}

// mgetWithTypes is like [client.Client.MGet], but returns a collection as its type, and not as an error.
func mgetWithTypes(ctx context.Context, c *client.Client, keys []string) ([]api.Result, error) {
	results, err := c.MGet(ctx, keys...)
	if !api.IsWrongType(err) {
		return results, err
	}
	reads := make([]api.Command, len(keys))
	for i, key := range keys {
		reads[i] = api.Command{Op: api.OpHead, Key: []byte(key)}
	}
	heads, err := c.Batch(ctx, reads...)
	if err != nil {
		return nil, err
	}
	for i, head := range heads {
		if head.Type == "" {
			reads[i].Op = api.OpGet
		}
	}
	results, err = c.Batch(ctx, reads...)
	for i, r := range results {
		if reads[i].Op == api.OpHead && r.Found && r.Type == "" { // a string has replaced the collection
			return mgetWithTypes(ctx, c, keys)
		}
	}
	return results, err
}
