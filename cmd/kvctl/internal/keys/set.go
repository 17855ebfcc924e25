package keys

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) setCommand() *cobra.Command {
	var when condition
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:     "set KEY VALUE",
		Short:   "Set a key's value (use - as VALUE to read standard input)",
		Example: "  kvctl set greeting hello\n  kvctl set photo - < photo.jpg\n  kvctl set --if-absent --ttl 30s lock me",
		Args:    session.Named("KEY", "VALUE"),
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
				return fmt.Errorf("%w: --ttl is %v: use 1ms or more", session.ErrUsage, ttl)
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) (err error) {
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
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "time to live (default: no expiration)")
	return cmd
}

// condition holds the flags for the condition of a write.
type condition struct {
	version         string
	absent, present bool
	flags           *pflag.FlagSet
}

func (w *condition) register(cmd *cobra.Command) {
	f := cmd.Flags()
	w.flags = f
	f.StringVar(&w.version, "if-version", "", "compare-and-swap: write only if the key is at this version (see get --output json)")
	f.BoolVar(&w.absent, "if-absent", false, "write only if the key does not exist")
	f.BoolVar(&w.present, "if-present", false, "write only if the key exists")
}

func (w *condition) options() (o client.SetOptions, err error) {
	switch {
	case w.version != "" && (w.absent || w.present), w.absent && w.present:
		return o, fmt.Errorf("%w: --if-version, --if-absent, --if-present: use only one of them", session.ErrUsage)
	case w.version != "":
		o.If, o.Version = api.IfVersion, w.version
	case w.absent:
		o.If = api.IfAbsent
	case w.present:
		o.If = api.IfPresent
	default:
		return o, session.NotEmpty(w.flags, "if-version")
	}
	return o, nil
}

// keyAndValue checks the arguments KEY and VALUE, and returns the value.
func (k *kvctl) keyAndValue(ctx context.Context, args []string) (value []byte, err error) {
	if err := session.Usage(client.CheckKey(args[0])); err != nil {
		return nil, err
	}
	value = []byte(args[1])
	if args[1] == "-" {
		if value, err = k.readInput(ctx, api.MaxLargeValueBytes); err != nil {
			return nil, fmt.Errorf("read VALUE from standard input: %w", err)
		}
	}
	return value, session.Usage(client.CheckValue(value))
}
