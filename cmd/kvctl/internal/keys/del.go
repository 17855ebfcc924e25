package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) delCommand() *cobra.Command {
	var version string
	var many rangeDeletion
	cmd := &cobra.Command{
		Use:   "del KEY",
		Short: "Delete a key, a prefix or a range",
		Long: `Delete a key. Deleting a key that does not exist is not an error.

With --prefix, or with --start and --end, delete all matching keys and print the count.
Range deletion is not atomic, so rerun the command if it is interrupted.
--timeout applies to each request, not to the whole deletion.`,
		Example: "  kvctl del greeting\n  kvctl del --prefix session/ --dry-run\n  kvctl del --prefix log/ --end log/2025\n  " + scanLoop,
		Args:    many.check,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return k.deleteRange(cmd.Context(), many)
			}
			if err := session.Usage(client.CheckKey(args[0])); err != nil {
				return err
			}
			if strings.HasSuffix(args[0], "*") {
				k.Notices.Printf("KEY is not a pattern, so this deletes only the key %q: use --prefix for many keys", args[0])
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				if quoted, _ := cmd.Flags().GetBool("quoted"); !quoted {
					if err := k.checkMisquoted(ctx, c, args[0]); err != nil {
						return err
					}
				}
				if version != "" {
					return c.DeleteVersion(ctx, args[0], version)
				}
				return c.Delete(ctx, args[0])
			})
		},
	}
	cmd.Flags().StringVar(&version, "if-version", "", "delete only if the key is at this version")
	many.register(cmd)
	return cmd
}

// rangeDeletion holds the flags with which del deletes many keys.
type rangeDeletion struct {
	keys client.Range
	client.DeleteRangeOptions
}

func (d *rangeDeletion) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&d.keys.Prefix, "prefix", "", "delete all keys with this prefix")
	boundFlags(cmd, &d.keys.Start, &d.keys.End)
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "count the matching keys without deleting them")
}

// check checks the command line of del. An unset variable in a script must not widen the range.
// With quotes it leaves an empty value, and without them the next flag becomes the value.
func (d *rangeDeletion) check(cmd *cobra.Command, args []string) error {
	flags, many := cmd.Flags(), false
	for _, name := range []string{"prefix", "start", "end"} {
		if !flags.Changed(name) {
			continue
		}
		value := flags.Lookup(name).Value.String()
		next, _, _ := strings.Cut(value, "=")
		if many = true; value == "" || strings.HasPrefix(next, "--") && flags.Lookup(next[2:]) != nil {
			return fmt.Errorf("--%s is %q, and nothing was deleted: give it a value", name, value)
		}
	}
	switch {
	case !many && flags.Changed("dry-run"):
		return errors.New("--dry-run needs --prefix, or --start and --end")
	case !many:
		return cmp.Or(session.Named("KEY")(cmd, args), session.NotEmpty(flags, "if-version"))
	case len(args) > 0:
		return fmt.Errorf("unexpected argument %q: give either KEY or a range (quote values that contain spaces)", args[0])
	case flags.Changed("if-version"):
		return errors.New("--if-version is for one KEY: omit it")
	case d.keys.Prefix == "" && (d.keys.Start == "" || d.keys.End == ""):
		return errors.New("the range is open, and nothing was deleted: give --prefix, or both --start and --end")
	}
	return nil
}

func (k *kvctl) deleteRange(ctx context.Context, d rangeDeletion) error {
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	n, err := c.DeleteRange(ctx, d.keys, d.DeleteRangeOptions)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		return fmt.Errorf("%w\nAt least %d keys are deleted. Run the command again to delete the rest", err, n)
	} else if err != nil {
		return rangeError(err)
	}
	if n == 0 {
		k.WarnOfPattern(d.keys.Prefix)
	}
	if d.DryRun {
		fmt.Fprintln(k.Stderr, "Dry run: nothing was deleted. The number of keys in the range is:")
	}
	_, err = fmt.Fprintln(k.Stdout, n)
	return err
}
