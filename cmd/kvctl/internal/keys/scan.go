package keys

import (
	"cmp"
	"errors"
	"fmt"
	"iter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) scanCommand() *cobra.Command {
	var output, prefix string
	var o client.ScanOptions
	cmd := &cobra.Command{
		Use:   "scan [PREFIX]",
		Short: "List keys, optionally by prefix or range",
		Long: `List keys, one per line, optionally by prefix or range. Keys that are not plain text are quoted;
use --quoted to pass them to other commands.

By default, the scan reads one partition at a time, each from a consistent snapshot.
With --sorted, --start, --end or --reverse, it merges all partitions in byte order.
The DB of a library application is always scanned in byte order, without a snapshot.
--timeout applies to each request, not to the whole scan.`,
		Example: "  kvctl scan user:\n  kvctl scan --sorted --limit 10 --prefix user:\n  kvctl scan --reverse --start log/2025 --end log/2026\n  " + scanLoop,
		Args: func(cmd *cobra.Command, _ []string) error {
			switch {
			case output != "keys" && output != "types" && output != "json":
				return fmt.Errorf("--output is %q: use keys, types or json", output)
			case o.Limit < 0:
				return fmt.Errorf("--limit is %d: use 1 or more, or 0 for all keys", o.Limit)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.KeysOnly = output != "json"
			o.Sorted = o.Sorted || cmd.Flags().Changed("start") || cmd.Flags().Changed("end")
			return k.WithReader(cmd.Context(), func(r session.KeyReader) error {
				return k.printScan(r.Scan(cmd.Context(), prefix, o), prefix, output)
			})
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "keys", "output format: keys, types (type and key), or json (key, value or type, version and remaining TTL)")
	cmd.Flags().IntVar(&o.Limit, "limit", 0, "maximum number of keys to print; 0 means unlimited")
	cmd.Flags().BoolVar(&o.Sorted, "sorted", false, "sort keys in ascending order across all partitions")
	cmd.Flags().BoolVar(&o.Reverse, "reverse", false, "sort keys in descending order")
	session.TakePrefix(cmd, &prefix)
	boundFlags(cmd, &o.Start, &o.End)
	cmd.Flags().BoolVar(&o.Newer, "newer", false, "continue with a newer snapshot if the current one is lost, for example because a partition moved")
	return cmd
}

func (k *kvctl) printScan(items iter.Seq2[client.Item, error], prefix, output string) error {
	found := false
	for item, err := range items {
		if errors.Is(err, api.ErrSnapshotGone) {
			return fmt.Errorf("%w: start again, or use --newer to continue with a newer snapshot", err)
		} else if err != nil {
			return err
		}
		if err := k.printItem(item, output); err != nil {
			return err
		}
		found = true
	}
	if !found {
		k.explainEmptyScan(prefix)
	}
	return nil
}

// explainEmptyScan warns if the prefix was probably meant as an argument of Redis's SCAN.
func (k *kvctl) explainEmptyScan(prefix string) {
	if prefix == "0" {
		k.Notices.Printf(`no key begins with "0": the argument is a prefix, not a cursor, so omit it to print all keys`)
	}
	k.WarnOfPattern(prefix)
}

// printItem prints a key of a scan. Only on a terminal does the plain list mark collections, because
// programs take each line for a key.
func (k *kvctl) printItem(item client.Item, output string) (err error) {
	name := session.PrintableName(k.Stdout, session.Plain(item.Key))
	switch {
	case output == "json":
		err = k.printEntry(item.Key, true, item.Type, item.Value)
	case output == "types":
		_, err = fmt.Fprintf(k.Stdout, "%s\t%s\n", cmp.Or(item.Type, api.TypeString), name)
	case item.Type != "" && session.IsTerminal(k.Stdout):
		_, err = fmt.Fprintf(k.Stdout, "%s\t(%s)\n", name, item.Type)
	default:
		_, err = fmt.Fprintln(k.Stdout, name)
	}
	return err
}
