package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
	"github.com/skshohagmiah/clusterkit/internal/cli/setting"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) incrCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "incr KEY [DELTA]",
		Short:   "Add DELTA, 1 by default, to a number and print the result",
		Example: "  kvctl incr visits\n  kvctl incr -- stock -5",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 {
				return nil
			}
			return named("KEY")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			delta := int64(1)
			if len(args) == 2 {
				var err error
				if delta, err = notation.Int[int64](args[1]); err != nil {
					return fmt.Errorf("%w: DELTA is %q, not a 64-bit integer: %w", errUsage, args[1], err)
				}
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				sum, err := c.Increment(ctx, args[0], delta)
				if err == nil {
					_, err = fmt.Fprintln(k.stdout, sum)
				}
				return err
			})
		},
	}
}

func (k *kvctl) appendCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "append KEY VALUE",
		Short: "Append to a value; with - as VALUE, read it from standard input",
		Args:  named("KEY", "VALUE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := k.keyAndValue(cmd.Context(), args)
			if err != nil {
				return err
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				_, err := c.Append(ctx, args[0], value)
				return err
			})
		},
	}
}

func (k *kvctl) expireCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "expire KEY TTL",
		Short:   "Set the time after which a key expires, 0 for never; exit code 3 if the key does not exist",
		Example: "  kvctl expire session 30m",
		Args:    named("KEY", "TTL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			ttl, err := notation.Duration(args[1])
			if err != nil || ttl < 0 || ttl > 0 && ttl < time.Millisecond {
				return fmt.Errorf("%w: TTL is %q: use a duration of 1ms or more, like 30m or 7d, or 0", errUsage, args[1])
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				found, err := c.Expire(ctx, args[0], ttl)
				if err == nil && !found {
					err = fmt.Errorf("expire %q: %w", args[0], api.ErrNotFound)
				}
				return err
			})
		},
	}
}

func (k *kvctl) mgetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mget KEY...",
		Short: "Print the values of several keys",
		Args: func(cmd *cobra.Command, args []string) error {
			return named("KEY")(cmd, args[:min(len(args), 1)])
		},
	}
	o := outputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, key := range args {
			if err := usage(client.CheckKey(key)); err != nil {
				return err
			}
		}
		return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
			results, err := mgetWithTypes(ctx, c, args)
			if err != nil {
				return err
			}
			if *o == asTable {
				return printValues(k.stdout, args, results)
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
			return cell(w, *text)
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
		fmt.Fprintf(tw, "%s\t%s\n", readable([]byte(key)), value)
	}
	return tw.Flush()
}

func (k *kvctl) batchCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "batch",
		Short: "Execute a JSON batch from standard input atomically and print the results",
		Long: "Execute a JSON batch from standard input atomically and print the results.\n\n" +
			"The batch has the same format as in the HTTP API: text in key and value, binary data as base64 in\n" +
			"key_base64 and value_base64. The keys may be in any partitions. If a condition or a check fails,\n" +
			"nothing is written.",
		Example: `  echo '{"commands":[{"op":"increment","key":"ann","delta":-5},{"op":"increment","key":"bob","delta":5}]}' | kvctl batch`,
		Args:    named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			input, err := k.readInput(cmd.Context(), api.MaxBatchJSON)
			if err != nil {
				return fmt.Errorf("read the batch from standard input: %w", err)
			}
			input = []byte(setting.Text(input))
			if err := body.CheckLists(input, api.MaxBatchCommands); err != nil {
				return usage(err)
			}
			var b api.Batch
			if err := json.Unmarshal(input, &b); err != nil {
				return fmt.Errorf("%w: standard input is not a valid JSON batch: %w", errUsage, err)
			}
			if b.ID != nil {
				return fmt.Errorf("%w: id: leave it out, kvctl generates one", errUsage)
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				results, err := c.Batch(ctx, b.Commands...)
				if err != nil {
					return err
				}
				return k.printJSON(api.BatchAnswer{Results: results})
			})
		},
	}
}

func (k *kvctl) scanCommand() *cobra.Command {
	var output string
	var o client.ScanOptions
	cmd := &cobra.Command{
		Use:   "scan [PREFIX]",
		Short: "Print all keys, or those with a prefix, one per line",
		Long: "Print all keys, or those with a prefix, one per line. Keys that are not plain text are quoted.\n\n" +
			"The scan reads one partition after the other, each from a consistent snapshot.\n" +
			"With --sorted, --start, --end or --reverse, it merges all partitions in the order of the keys' bytes.\n" +
			"--timeout limits each request, not the whole scan.",
		Example: "  kvctl scan user:\n  kvctl scan --sorted --limit 10 user:\n  kvctl scan --reverse --start log/2025 --end log/2026",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case output != "keys" && output != "types" && output != "json":
				return fmt.Errorf("--output is %q: use keys, types or json", output)
			case o.Limit < 0:
				return fmt.Errorf("--limit is %d: use 1 or more, or 0 for all keys", o.Limit)
			}
			return optional("PREFIX")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix := ""
			if len(args) == 1 {
				prefix = args[0]
			}
			c, err := k.newClient(k.timeout)
			if err != nil {
				return err
			}
			defer c.Close()
			o.KeysOnly = output != "json"
			o.Sorted = o.Sorted || cmd.Flags().Changed("start") || cmd.Flags().Changed("end")
			for item, err := range c.Scan(cmd.Context(), prefix, o) {
				if errors.Is(err, api.ErrSnapshotGone) {
					return fmt.Errorf("%w: start again, or use --newer to continue with a newer snapshot", err)
				} else if err != nil {
					return err
				}
				if err := k.printItem(item, output); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "keys", "keys, types for a type and a key in each line, or json with keys, values or types, versions and remaining times to live")
	cmd.Flags().IntVar(&o.Limit, "limit", 0, "maximum number of keys to print, 0 for all")
	cmd.Flags().BoolVar(&o.Sorted, "sorted", false, "print the keys of all partitions in order")
	cmd.Flags().BoolVar(&o.Reverse, "reverse", false, "print the keys in descending order")
	boundFlags(cmd, &o.Start, &o.End)
	cmd.Flags().BoolVar(&o.Newer, "newer", false, "continue with a newer snapshot if the current one is lost, for example because a partition moved")
	return cmd
}

// printItem prints a key of a scan. Only on a terminal does the plain list mark collections, because
// programs take each line for a key.
func (k *kvctl) printItem(item client.Item, output string) (err error) {
	switch {
	case output == "json":
		err = k.printEntry(item.Key, true, item.Type, item.Value)
	case output == "types":
		_, err = fmt.Fprintf(k.stdout, "%s\t%s\n", cmp.Or(item.Type, api.TypeString), plain(item.Key))
	case item.Type != "" && isTerminal(k.stdout):
		_, err = fmt.Fprintf(k.stdout, "%s\t(%s)\n", plain(item.Key), item.Type)
	default:
		_, err = fmt.Fprintln(k.stdout, plain(item.Key))
	}
	return err
}

// plain returns the key unchanged if it is one line of plain text, and quoted
// otherwise.
func plain(key string) string {
	if quoted := strconv.Quote(key); quoted != `"`+key+`"` {
		return quoted
	}
	return key
}
