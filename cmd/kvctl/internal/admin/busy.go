package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const rateTitles = "READS/S\tWRITES/S\tSHARE"

func (k *kvctl) busyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "busy",
		Short: "Show hot keys, hot partitions and the most expensive clients",
		Args:  session.Named(),
	}
	o := session.OutputOf(cmd)
	limit := cmd.Flags().Int("limit", kvwire.DefaultBusyKeys, "number of partitions, keys and clients to show; JSON output includes all partitions")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 1 || *limit > api.MaxBusyKeys {
			return fmt.Errorf("%w: --limit is %d: use 1 to %d", session.ErrUsage, *limit, api.MaxBusyKeys)
		}
		return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
			busy, err := c.Busy(ctx, *limit)
			if err != nil {
				return err
			}
			printBusyNotes(k.Stderr, busy)
			return k.Print(o, busy, func() error { return printBusy(k.Stdout, busy, *limit) })
		})
	}
	return cmd
}

// printBusyNotes says what the statistics lack.
func printBusyNotes(w io.Writer, busy api.Busy) {
	for _, missing := range busy.Missing {
		fmt.Fprintf(w, "The statistics exclude requests to %s: %s.\n", missing.Node, missing.Reason)
	}
	if busy.Restricted {
		fmt.Fprintln(w, "Only an admin sees the clients of other users.")
	}
}

func printBusy(w io.Writer, busy api.Busy, limit int) error {
	var all api.Rates
	for _, p := range busy.Partitions {
		all = all.Plus(p.Rates)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(tw, "%s reads and %s writes per second in the last %d seconds\n", perSecond(all.Reads), perSecond(all.Writes), busy.Seconds)
	printScanned(tw, busy.Clients)
	printBusyPartitions(tw, busy.Partitions, all, limit)
	printBusyKeys(tw, w, busy.Keys, all)
	printBusyClients(tw, w, busy)
	return tw.Flush()
}

// printBusyPartitions prints the busiest partitions, and how many have no figures.
func printBusyPartitions(w io.Writer, partitions []api.BusyPartition, all api.Rates, limit int) {
	known := slices.DeleteFunc(slices.Clone(partitions), func(p api.BusyPartition) bool { return p.Unknown })
	if len(known) < len(partitions) {
		fmt.Fprintf(w, "%d of %d partitions are unknown, because no primary has reported them\n", len(partitions)-len(known), len(partitions))
	}
	active := slices.DeleteFunc(known, func(p api.BusyPartition) bool { return p.Total() == 0 })
	if len(active) == 0 {
		return
	}
	fmt.Fprintln(w, "\nPARTITION\tPRIMARY\t"+rateTitles)
	for _, p := range active[:min(len(active), limit)] {
		fmt.Fprintf(w, "%s\t%s\t%s\n", p.Partition, p.Primary, rateCells(p.Rates, all))
	}
}

// printBusyKeys prints the busiest keys to w, which is a table that ends up in destination.
func printBusyKeys(w, destination io.Writer, keys []api.BusyKey, all api.Rates) {
	if all.Total() == 0 {
		return
	}
	if len(keys) == 0 {
		fmt.Fprintln(w, "\nNo key that you may read stands out.")
		return
	}
	fmt.Fprintln(w, "\nPARTITION\tDB\t"+rateTitles+"\tKEY")
	for _, key := range keys {
		name := session.PrintableName(destination, keyCell(string(key.Key), key.Truncated))
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", key.Partition, key.Database, rateCells(key.Rates, all), name)
	}
}

// rateCells returns the cells below rateTitles.
func rateCells(r, all api.Rates) string {
	return fmt.Sprintf("%s\t%s\t%.0f%%", perSecond(r.Reads), perSecond(r.Writes), 100*r.Total()/all.Total())
}

// perSecond formats a rate, with a decimal only if it is small.
func perSecond(rate float64) string {
	if rate > 0 && rate < 9.95 {
		return fmt.Sprintf("%.1f", rate)
	}
	return fmt.Sprintf("%.0f", rate)
}

// keyCell quotes a key that is not one printable word, also for a pipe: it could forge a row there.
func keyCell(name string, truncated bool) string {
	quoted := strconv.Quote(name)
	switch {
	case truncated:
		return quoted + "..."
	case quoted != `"`+name+`"` || strings.Contains(name, " ") || name == "-": // a dash stands for an empty cell
		return quoted
	default:
		return name
	}
}
