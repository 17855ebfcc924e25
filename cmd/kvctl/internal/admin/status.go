package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) statusCommand() *cobra.Command {
	var output string
	print := map[string]func(io.Writer, *client.Status) error{"table": printTable, "json": printJSON}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show cluster health, nodes, partitions and capacity",
		Long: `Show cluster health, nodes, partitions and capacity.

The exit code is 5 if there is no Raft leader, a node is down or degraded, a network link
has failed, a partition is unavailable, under-replicated or corrupted, or acknowledged writes
were lost. A rebalance changes it only while partitions are under-replicated, as after a rise
of the replication factor. Stuck migrations appear as a warning.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if print[output] == nil {
				return fmt.Errorf("--output is %q: use table or json", output)
			}
			return session.Named()(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				status, err := c.Status(ctx)
				if err != nil {
					return err
				}
				if err := print[output](k.Stdout, status); err != nil {
					return err
				}
				return cmp.Or(lostWrites(status), diagnose(status), corruption(status), degradedNode(status))
			})
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "table", "output format: table or json")
	return cmd
}

const noLeader = "The control plane has no leader: this is the last known state"

// tally counts the partitions by node and by health.
type tally struct {
	// primaries and replicas are counted by node. A primary does not count as a
	// replica, and neither does a copy that is not in sync.
	primaries, replicas map[string]int
	health              map[client.Health]int
}

func count(s *client.Status) tally {
	t := tally{primaries: map[string]int{}, replicas: map[string]int{}, health: map[client.Health]int{}}
	for _, p := range s.Partitions {
		t.primaries[p.Primary]++
		for _, m := range p.InSync {
			if m.Node != p.Primary {
				t.replicas[m.Node]++
			}
		}
		t.health[healthOf(s, p)]++
	}
	return t
}

func printTable(w io.Writer, s *client.Status) error {
	t := count(s)
	if s.Leader == "" {
		fmt.Fprintf(w, "%s\n\n", noLeader)
	}
	fmt.Fprintf(w, "Cluster %s (%s), protocol version %d, map version %d, replication factor %d, min in sync %d\n\n",
		s.ClusterName, s.ClusterUUID, s.Protocol, s.Version, s.ReplicationFactor, s.MinInSync)
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "NODE\tADDRESS\tALIVE\tLEADER\tPRIMARIES\tREPLICAS\tZONE"+storeColumns(s.LibraryOnly, resourceTitles))
	nodes := slices.SortedFunc(slices.Values(s.Nodes), func(a, b client.Node) int { return session.CompareIDs(a.ID, b.ID) })
	for _, n := range nodes {
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%d\t%d\t%s%s\n",
			n.ID, n.IP, aliveCell(s, n), mark(n.ID == s.Leader, "yes", "-"), t.primaries[n.ID], t.replicas[n.ID], orDash(session.Cell(w, n.Zone)), storeColumns(s.LibraryOnly, resourceCells(w, n.Resources)))
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	if note := votersNote(s, nodes); note != "" {
		printNote(w, note)
	}
	if !s.LibraryOnly {
		fmt.Fprintf(w, "\n%s\n", dataNote(s.Partitions))
	}
	if note := reclaimNote(nodes); note != "" {
		printNote(w, note)
	}
	if note := answersNote(nodes); note != "" {
		printNote(w, note)
	}
	for _, note := range slices.Concat(warningNotes(s), waitingNotes(s.WaitingCopies)) {
		printNote(w, note)
	}
	if s.Leader == "" {
		_, err := fmt.Fprintf(w, "\nPartitions: %d unknown\n", t.health[client.Unknown])
		return err
	}
	if note := copiesNote(s); note != "" {
		fmt.Fprintf(w, "\n%s\n", note)
	}
	if nodes := notUpgraded(s); len(nodes) > 0 {
		fmt.Fprintf(w, "\nAn upgrade is not complete: %s must run the new version\n", strings.Join(nodes, ", "))
	}
	for _, note := range rebalancingNotes(s) {
		printNote(w, note)
	}
	if s.Rebalance != nil {
		fmt.Fprintln(w, progressLine(s.Rebalance))
	}
	summary := fmt.Sprintf("%d healthy, %d under-replicated, %d unavailable",
		t.health[client.Healthy], t.health[client.UnderReplicated], t.health[client.Unavailable])
	if n := t.health[corrupted]; n > 0 {
		summary += fmt.Sprintf(", %d corrupted", n)
	}
	_, err := fmt.Fprintf(w, "\nPartitions: %s\n", summary)
	for _, note := range blockedNotes(s.Partitions) {
		fmt.Fprintf(w, "  %s\n", note)
	}
	return err
}

// aliveCell says whether a node is up. Without a leader, only its answer shows that.
func aliveCell(s *client.Status, n client.Node) string {
	if s.Leader == "" && n.Answers == nil {
		return unknown
	}
	return mark(n.Alive, "yes", "NO")
}

// answersNote names the nodes that did not answer, or returns "".
func answersNote(nodes []client.Node) string {
	var silent []string
	for _, n := range nodes {
		if n.Answers != nil && !*n.Answers {
			silent = append(silent, n.ID)
		}
	}
	if len(silent) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d nodes answer. No answer from %s", len(nodes)-len(silent), len(nodes), strings.Join(silent, ", "))
}

// copiesNote explains a cluster that has fewer copies than it is meant to, or returns "".
func copiesNote(s *client.Status) string {
	switch nodes := len(s.Nodes); {
	case nodes < s.MinInSync:
		return fmt.Sprintf("Writes need %d nodes: let another node join, or run kvctl cluster set --min-in-sync %d", s.MinInSync, max(1, nodes))
	case nodes == 1 && s.PendingMinInSync > 0:
		return "The data has one copy, until more nodes join. " + pendingNote(s.PendingMinInSync)
	case s.PendingMinInSync > 0:
		return pendingNote(s.PendingMinInSync)
	default:
		return ""
	}
}

func pendingNote(minInSync int) string {
	return fmt.Sprintf("Min in sync rises to %d when every partition has that many copies.", minInSync)
}

// notUpgraded returns the nodes that keep the cluster from using the next protocol version.
// It returns none if no node knows that version.
func notUpgraded(s *client.Status) []string {
	var without []string
	for _, n := range s.Nodes {
		if !n.Alive || n.Protocol <= s.Protocol {
			without = append(without, n.ID)
		}
	}
	if !slices.ContainsFunc(s.Nodes, func(n client.Node) bool { return n.Protocol > s.Protocol }) {
		return nil
	}
	return without
}

// printJSON prints the status with the health of each partition, and with their total
// usage if that is known. It adds a warning if the status may be outdated.
func printJSON(w io.Writer, s *client.Status) error {
	type partition struct {
		client.Partition
		Health client.Health `json:"health"`
	}
	out := struct {
		Warning string `json:"warning,omitempty"`
		*client.Status
		Usage      *api.Usage  `json:"usage,omitempty"`
		Partitions []partition `json:"partitions"`
	}{Status: s, Partitions: []partition{}}
	if total, missing := totalUsage(s.Partitions); missing == 0 {
		out.Usage = &total
	}
	if s.Leader == "" {
		out.Warning = noLeader
	}
	for _, p := range s.Partitions {
		out.Partitions = append(out.Partitions, partition{p, healthOf(s, p)})
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(out)
}
