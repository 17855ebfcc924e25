package admin

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func (k *kvctl) duCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "du [PREFIX]",
		Short: "Show the space and the number of keys by prefix",
		Long: `Show the space and the number of keys by prefix, largest first, across all databases.

A prefix ends with a separator. As in du, it includes the longer prefixes below it. Keys that have
no separator after PREFIX are grouped by their next character, and shown with their common start.

` + aboutSizes,
		Example: "  kvctl du\n  kvctl du cache: --depth 2\n  kvctl du --separator _ --db 1 -o json",
	}
	u := &spaceUsage{Prefixes: []prefixUsage{}}
	session.TakePrefix(cmd, &u.root)
	o := session.OutputOf(cmd)
	cmd.Flags().IntVar(&u.depth, "depth", 1, "number of levels to show below PREFIX")
	cmd.Flags().StringArrayVar(&u.separators, "separator", []string{":", "/"}, "text that ends a level; may be repeated")
	cmd.Flags().IntVar(&u.limit, "limit", defaultLargestKeys, "number of prefixes to show")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case u.limit < 1 || u.limit > maxLargestKeys:
			return fmt.Errorf("%w: --limit is %d: use 1 to %d", session.ErrUsage, u.limit, maxLargestKeys)
		case u.depth < 1:
			return fmt.Errorf("%w: --depth is %d: use 1 or more", session.ErrUsage, u.depth)
		case slices.Contains(u.separators, ""):
			return fmt.Errorf("%w: --separator is empty: use one or more characters", session.ErrUsage)
		}
		c, err := k.NewClient(k.Timeout)
		if err != nil {
			return err
		}
		defer c.Close()
		if err := k.measureKeys(cmd.Context(), c, u.root, u.add); err != nil {
			return err
		}
		u.finish()
		return k.Print(o, u, func() error { return u.print(k.Stdout) })
	}
	return cmd
}

func (u *spaceUsage) print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(tw, "%s with about %s\n", session.CountOf(u.Total.Keys, "key"), size(float64(u.Total.Bytes)))
	if len(u.Prefixes) > 0 {
		fmt.Fprintln(tw, "\nSIZE\tSHARE\tKEYS\tDB\tPREFIX")
	}
	cells := func(a amount) string {
		return fmt.Sprintf("%s\t%.0f%%\t%d", size(float64(a.Bytes)), 100*float64(a.Bytes)/float64(u.Total.Bytes), a.Keys)
	}
	for _, row := range u.Prefixes {
		fmt.Fprintf(tw, "%s\t%d\t%s%s\n", cells(row.amount), row.Database, nameCell(w, row.name), mark(row.NoSeparator, " (no separator)", ""))
	}
	if u.Other.Keys > 0 {
		fmt.Fprintf(tw, "%s\t-\t(all other keys)\n", cells(u.Other))
	}
	return tw.Flush()
}
