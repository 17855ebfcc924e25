package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) setCommand() *cobra.Command {
	var when condition
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:     "set KEY VALUE",
		Short:   "Store a value; with - as VALUE, read it from standard input",
		Example: "  kvctl set greeting hello\n  kvctl set photo - < photo.jpg\n  kvctl set --if-absent --ttl 30s lock me",
		Args:    named("KEY", "VALUE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := k.keyAndValue(cmd.Context(), args)
			if err != nil {
				return err
			}
			o, err := when.options()
			if err != nil {
				return err
			}
			if ttl < 0 || ttl > 0 && ttl < time.Millisecond {
				return fmt.Errorf("%w: --ttl is %v: use 1ms or more", errUsage, ttl)
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) (err error) {
				if o.If == api.IfAny && ttl == 0 {
					_, err = c.Set(ctx, args[0], value)
				} else {
					o.TTL = ttl
					_, err = c.SetWith(ctx, args[0], value, o)
				}
				return err
			})
		},
	}
	when.register(cmd)
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "time after which the value expires (default: never)")
	return cmd
}

// condition holds the flags for the condition of a write.
type condition struct {
	version         string
	absent, present bool
}

func (w *condition) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&w.version, "if-version", "", "write only if the value has this version, which get --output json shows")
	f.BoolVar(&w.absent, "if-absent", false, "write only if the key does not exist")
	f.BoolVar(&w.present, "if-present", false, "write only if the key exists")
}

func (w *condition) options() (o client.SetOptions, err error) {
	switch {
	case w.version != "" && (w.absent || w.present), w.absent && w.present:
		return o, fmt.Errorf("%w: --if-version, --if-absent, --if-present: use only one of them", errUsage)
	case w.version != "":
		o.If, o.Version = api.IfVersion, w.version
	case w.absent:
		o.If = api.IfAbsent
	case w.present:
		o.If = api.IfPresent
	}
	return o, nil
}

// keyAndValue checks the arguments KEY and VALUE, and returns the value.
func (k *kvctl) keyAndValue(ctx context.Context, args []string) (value []byte, err error) {
	if err := usage(client.CheckKey(args[0])); err != nil {
		return nil, err
	}
	value = []byte(args[1])
	if args[1] == "-" {
		if value, err = k.readInput(ctx, api.MaxValueBytes); err != nil {
			return nil, fmt.Errorf("read VALUE from standard input: %w", err)
		}
	}
	return value, usage(client.CheckValue(value))
}

var errInterrupted = errors.New("interrupted, nothing was stored")

// readInput reads standard input, up to one byte beyond the limit. A read from a
// terminal or a pipe cannot be cancelled. If ctx ends first, the reading goroutine
// therefore keeps running until the program exits.
func (k *kvctl) readInput(ctx context.Context, limit int64) ([]byte, error) {
	type result struct {
		value []byte
		err   error
	}
	read := make(chan result, 1)
	go func() {
		value, err := io.ReadAll(io.LimitReader(k.stdin, limit+1))
		read <- result{value, err}
	}()
	select {
	case r := <-read:
		return r.value, r.err
	case <-ctx.Done():
		return nil, errInterrupted
	}
}

func (k *kvctl) getCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print a value, or the type and elements of a collection; exit code 3 if the key does not exist",
		Args: func(cmd *cobra.Command, args []string) error {
			if output != "raw" && output != "json" {
				return fmt.Errorf("--output is %q: use raw or json", output)
			}
			return named("KEY")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			err := k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				value, err := c.Get(ctx, args[0])
				if err != nil {
					return err
				}
				if output == "json" {
					return k.printEntry(args[0], true, "", value)
				}
				if isTerminal(k.stdout) {
					value.Data = append(value.Data, '\n')
				}
				_, err = k.stdout.Write(value.Data)
				return err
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
	cmd.Flags().StringVarP(&output, "output", "o", "raw", "raw, or json with the value, its version and its remaining time to live")
	return cmd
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
	return k.printJSON(e)
}

func (k *kvctl) printJSON(v any) error {
	line, err := api.Marshal(v)
	if err == nil {
		_, err = k.stdout.Write(append(line, '\n'))
	}
	return err
}

func (k *kvctl) delCommand() *cobra.Command {
	var version string
	var many rangeDeletion
	cmd := &cobra.Command{
		Use:   "del KEY",
		Short: "Delete a key, or all keys with a prefix; a key that does not exist is not an error",
		Long: "Delete a key. A key that does not exist is not an error.\n\n" +
			"With --prefix, or with --start and --end, delete all these keys instead of KEY, and print their number.\n" +
			"That is not atomic: repeat it after an interruption. --timeout limits each request, not the whole deletion.",
		Example: "  kvctl del greeting\n  kvctl del --prefix session/ --dry-run\n  kvctl del --prefix log/ --end log/2025",
		Args:    many.check,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return k.deleteRange(cmd.Context(), many)
			}
			if err := usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				if version != "" {
					return c.DeleteVersion(ctx, args[0], version)
				}
				return c.Delete(ctx, args[0])
			})
		},
	}
	cmd.Flags().StringVar(&version, "if-version", "", "delete only if the value has this version")
	many.register(cmd)
	return cmd
}

// named requires exactly the named arguments. The error names the missing one.
func named(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return fmt.Errorf("%s is missing: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return fmt.Errorf("unexpected argument %q: %s (quote arguments that contain spaces)", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

// optional allows one argument or none.
func optional(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return named(name)(cmd, args)
	}
}
