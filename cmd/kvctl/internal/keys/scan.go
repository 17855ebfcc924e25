package keys

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/terminal"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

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
			return session.Optional("PREFIX")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix := ""
			if len(args) == 1 {
				prefix = args[0]
			}
			c, err := k.NewClient(k.Timeout)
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
		_, err = fmt.Fprintf(k.Stdout, "%s\t%s\n", cmp.Or(item.Type, api.TypeString), session.Plain(item.Key))
	case item.Type != "" && terminal.IsTerminal(k.Stdout):
		_, err = fmt.Fprintf(k.Stdout, "%s\t(%s)\n", session.Plain(item.Key), item.Type)
	default:
		_, err = fmt.Fprintln(k.Stdout, session.Plain(item.Key))
	}
	return err
}
