package keys

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) incrCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "incr KEY [DELTA]",
		Short:   "Increment an integer by DELTA (default 1) and print the result",
		Example: "  kvctl incr visits\n  kvctl incr -- stock -5",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 {
				return nil
			}
			return session.Named("KEY")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := session.Usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			delta := int64(1)
			if len(args) == 2 {
				var err error
				if delta, err = cli.ParseInt[int64](args[1]); err != nil {
					return fmt.Errorf("%w: DELTA is %q, not a 64-bit integer: %w", session.ErrUsage, args[1], err)
				}
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				sum, err := c.Increment(ctx, args[0], delta)
				if err == nil {
					_, err = fmt.Fprintln(k.Stdout, sum)
				}
				return err
			})
		},
	}
}

func (k *kvctl) appendCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "append KEY VALUE",
		Short: "Append to a key's value (use - as VALUE to read standard input)",
		Args:  session.Named("KEY", "VALUE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := k.keyAndValue(cmd.Context(), args)
			if err != nil {
				return err
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				_, err := c.Append(ctx, args[0], value)
				return err
			})
		},
	}
}

func (k *kvctl) expireCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "expire KEY TTL",
		Short:   "Set a key's TTL, or remove it with 0 (exit code 3 if not found)",
		Example: "  kvctl expire session 30m",
		Args:    session.Named("KEY", "TTL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := session.Usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			ttl, err := cli.ParseDuration(args[1])
			if err != nil || ttl < 0 || ttl > 0 && ttl < time.Millisecond {
				return fmt.Errorf("%w: TTL is %q: use a duration of 1ms or more with its unit, like 90s, 30m or 7d, or 0", session.ErrUsage, args[1])
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				found, err := c.Expire(ctx, args[0], ttl)
				if err == nil && !found {
					err = fmt.Errorf("expire %q: %w", args[0], api.ErrNotFound)
				}
				return err
			})
		},
	}
}
