package main

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// This file writes the report of the command kvnode recover.

// recoveryReport is what the map and the log of a survivor say.
type recoveryReport struct {
	*clusterkit.Recovery
	// Logs has the end of the node's log, by partition.
	Logs map[uint32]engine.LogEnd
	// Intents are those on the node's copies. IntentsErr says why they could not be read.
	Intents    []kvstore.Intent
	IntentsErr error
}

// verdicts has the columns COPY and WRITES MISSING.
var verdicts = map[clusterkit.Loss]struct{ copy, missing string }{
	clusterkit.LossNone:     {"in sync", "no"},
	clusterkit.LossPossible: {"in sync", "only if the lost nodes went on"},
	clusterkit.LossLikely:   {"out of sync", "probably"},
	clusterkit.LossTotal:    {"none", "all"},
}

// String returns the report for a terminal.
func (r recoveryReport) String() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("Node          %s of cluster %q, %s", r.NodeID, r.Config.ClusterName, r.From)
	line("Last contact  %s", r.contact())
	line("Survivors     %s", list(r.Survivors))
	line("Lost          %s", list(r.Lost))
	line("Copies        replication factor %d, min-in-sync %d", r.Config.ReplicationFactor, r.Config.MinInSync)
	line("New cluster   %s, with epochs above %d\n", r.ClusterUUID, r.Epoch)

	table := tabwriter.NewWriter(&b, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "PARTITION\tCOPY\tON\tEPOCH\tENTRIES HERE\tWRITES MISSING")
	counts := map[clusterkit.Loss]int{}
	for i, p := range r.Partitions {
		loss := r.loss(i)
		counts[loss]++
		log := r.Logs[uint32(i)]
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%d\t%s\n", p.ID, verdicts[loss].copy, list(p.Nodes), max(p.Epoch, log.Promise), log.Last.LSN, verdicts[loss].missing)
	}
	_ = table.Flush() // writing to memory cannot fail
	line("")
	for _, text := range r.findings(counts) {
		line("%s", text)
	}
	b.WriteString(r.transactions())
	if len(r.Lost) > 0 {
		line("\nWARNING: the lost nodes must stay off: %s. Never start them with their old data directories.", list(r.Lost))
		line("The new cluster refuses them, but they could form their old cluster and accept writes there.")
	}
	line("")
	for _, text := range r.nextSteps() {
		line("%s", text)
	}
	return b.String()
}

// loss is that of the map, unless the log shows that this node has less than the map says.
func (r recoveryReport) loss(i int) clusterkit.Loss {
	p := r.Partitions[i]
	if slices.Equal(p.Nodes, []string{r.NodeID}) && r.Logs[uint32(i)].Last.LSN == 0 {
		return clusterkit.LossLikely
	}
	return p.Loss
}

// findings explains each verdict that the table has.
func (r recoveryReport) findings(counts map[clusterkit.Loss]int) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	share := func(loss clusterkit.Loss) string {
		return fmt.Sprintf("%d of %d partitions", counts[loss], len(r.Partitions))
	}
	if counts[clusterkit.LossNone] > 0 {
		add("%s: every acknowledged write is here. The cluster could not go on without this node.", share(clusterkit.LossNone))
	}
	if counts[clusterkit.LossPossible] > 0 {
		add("%s: every write that was acknowledged until the last contact is there.", share(clusterkit.LossPossible))
		add("  If the lost nodes went on without the survivors after that, their later writes are missing.")
		switch {
		case r.mapIsBehind():
			add("  They did run on: the log has a later epoch than the last map of this node.")
		case len(r.Lost) < r.Config.MinInSync:
			add("  They were too few to accept writes, unless an operator added nodes or lowered min-in-sync.")
		default:
			add("  No survivor can know that: compare the last contact with the time of the loss.")
		}
	}
	if counts[clusterkit.LossLikely] > 0 {
		add("%s: the copy had fallen behind, or was not finished. It continues with what it has; with 0 entries, that may be nothing.", share(clusterkit.LossLikely))
	}
	if counts[clusterkit.LossTotal] > 0 {
		add("%s: no survivor has a copy, so they start EMPTY. If other nodes are left, name all with --survivors.", share(clusterkit.LossTotal))
	}
	if len(r.Survivors) > 1 {
		add("This is what %s knows. The report of the survivor with the latest contact counts.", r.NodeID)
	}
	return lines
}

// mapIsBehind reports whether the log knows an epoch that the map does not.
func (r recoveryReport) mapIsBehind() bool {
	for i, p := range r.Partitions {
		if r.Logs[uint32(i)].Promise > p.Epoch {
			return true
		}
	}
	return false
}

func (r recoveryReport) nextSteps() (lines []string) {
	if !r.Done {
		if r.HasMajority {
			lines = append(lines, "The survivors are a majority of the voters, so they need no recovery: start them.")
		}
		return append(lines, "Nothing was changed. If the lost nodes cannot return, copy the data directory, and repeat the command with --yes.")
	}
	lines = append(lines, fmt.Sprintf("Recovered: %s belongs to cluster %s.", r.NodeID, r.ClusterUUID))
	if len(r.Survivors) > 1 {
		lines = append(lines, "Recover the other survivors with the same --survivors, and check that they print the same cluster. Then start all of them.")
	} else {
		lines = append(lines, "Start the node with its usual settings.")
	}
	if slices.ContainsFunc(r.Partitions, func(p clusterkit.RecoveredPartition) bool { return max(1, len(p.Nodes)) < r.Config.MinInSync }) {
		lines = append(lines, fmt.Sprintf("Reads work at once. Writes need %d copies: start empty nodes with a JOIN_ADDR that names a survivor,", r.Config.MinInSync),
			"or accept one copy with: kvctl cluster set --min-in-sync 1 --yes")
	}
	return lines
}

func (r recoveryReport) contact() string {
	if r.LastContact.IsZero() {
		return "unknown"
	}
	return r.LastContact.Format("2006-01-02 15:04:05.000 MST") + " or later: this is the time of the last Raft entry"
}

func list(nodes []string) string {
	if len(nodes) == 0 {
		return "-"
	}
	return strings.Join(nodes, ",")
}
