package keys

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) getCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print a key's value, or a collection's type and elements (exit code 3 if not found)",
		Args: func(cmd *cobra.Command, args []string) error {
			if output != "raw" && output != "json" {
				return fmt.Errorf("--output is %q: use raw or json", output)
			}
			err := session.Named("KEY")(cmd, args)
			if len(args) > 1 { // etcdctl reads a range this way
				return fmt.Errorf("%w\nFor several keys, use kvctl mget. For a range, use kvctl scan --start KEY --end KEY", err)
			}
			return err
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := client.CheckKey(args[0]); err != nil && !k.UsesDB { // a DB has its own limit
				return session.Usage(err)
			}
			err := k.WithReader(cmd.Context(), func(r session.KeyReader) error {
				return k.InTime(cmd.Context(), func(ctx context.Context) error { return k.printValue(ctx, r, args[0], output) })
			})
			switch {
			case !api.IsWrongType(err):
				return err
			case output == "json":
				return k.printCollection(cmd.Context(), args[0], collectionAsJSON)
			default:
				return k.printCollection(cmd.Context(), args[0], collectionAsText)
			}
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "raw", "output format: raw, or json to include the version and remaining TTL")
	return cmd
}

func (k *kvctl) printValue(ctx context.Context, r session.KeyReader, key, output string) error {
	value, err := r.Get(ctx, key)
	if err != nil {
		return err
	}
	if output == "json" {
		return k.printEntry(key, true, "", value)
	}
	if session.IsTerminal(k.Stdout) {
		value.Data = append(value.Data, '\n')
	}
	_, err = k.Stdout.Write(value.Data)
	return err
}

// entry is a key and its value, with the field names of the HTTP API.
type entry struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Found       bool    `json:"found"`
	Type        string  `json:"type,omitempty"`
	Version     string  `json:"version,omitempty"`
	TTL         int64   `json:"ttl_ms,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// printEntry prints a key and its value as one line of JSON. A collection has a kind, and no value.
func (k *kvctl) printEntry(key string, found bool, kind string, value client.Value) error {
	e := entry{Found: found, Type: kind, Version: value.Version, TTL: value.TTL.Milliseconds()}
	e.Key, e.KeyBase64 = api.Text([]byte(key))
	if found && kind == "" {
		e.Value, e.ValueBase64 = api.Text(value.Data)
	}
	return k.PrintJSON(e)
}
