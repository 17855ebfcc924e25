package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// This file has the notes below the table of the status. Each stays short in a large cluster.

const (
	// noteWidth is the column at which notes wrap on a terminal.
	noteWidth = 100
	// reasonsShown limits the reasons for blocked partitions, and partitionsShown the names for each.
	reasonsShown    = 8
	partitionsShown = 3
)

// group has the nodes or partitions that report the same text.
type group struct {
	text string
	ids  []string
}

// addTo adds an ID to the group of the text. A new text gets a group at the end.
func addTo(groups []group, text, id string) []group {
	i := slices.IndexFunc(groups, func(g group) bool { return g.text == text })
	if i < 0 {
		return append(groups, group{text, []string{id}})
	}
	groups[i].ids = append(groups[i].ids, id)
	return groups
}

// compareIDs puts node-2 before node-10.
func compareIDs(a, b string) int {
	const digits = "0123456789"
	return cmp.Or(
		cmp.Compare(strings.TrimRight(a, digits), strings.TrimRight(b, digits)),
		cmp.Compare(len(a), len(b)),
		cmp.Compare(a, b),
	)
}

// votersNote names the voters and their zones. It returns "" if the node did not name them.
func votersNote(s *client.Status, nodes []client.Node) string {
	var voters []string
	for _, n := range nodes {
		if !slices.Contains(s.Voters, n.ID) {
			continue
		}
		var about []string
		if n.Zone != "" {
			about = append(about, n.Zone)
		}
		if !n.Alive {
			about = append(about, "DOWN")
		}
		name := n.ID
		if len(about) > 0 {
			name += " (" + strings.Join(about, ", ") + ")"
		}
		voters = append(voters, name)
	}
	if len(voters) == 0 {
		return ""
	}
	return "Raft voters: " + strings.Join(voters, ", ")
}

// warningNotes returns each warning once, with the nodes that give it.
func warningNotes(s *client.Status) (notes []string) {
	var groups []group
	for _, w := range s.Warnings {
		if w.Cluster {
			notes = append(notes, "Warning: "+w.Message)
		} else {
			groups = addTo(groups, w.Message, w.Node)
		}
	}
	for _, g := range groups {
		ids := slices.Compact(slices.SortedFunc(slices.Values(g.ids), compareIDs))
		from := strings.Join(ids, ", ")
		if len(ids) > 1 && len(ids) == len(s.Nodes) {
			from = fmt.Sprintf("all %d nodes", len(ids))
		}
		notes = append(notes, fmt.Sprintf("Warning from %s: %s", from, g.text))
	}
	return notes
}

// waitingNotes returns a line for each node and reason for which copies wait.
func waitingNotes(copies []client.WaitingCopy) (notes []string) {
	var groups []group
	for _, c := range copies {
		groups = addTo(groups, c.Node+": "+c.Waiting, c.Partition)
	}
	for i, g := range groups {
		if i == reasonsShown {
			return append(notes, "More copies wait for other reasons (kvctl migration ls lists all)")
		}
		partitions := strings.Join(g.ids[:min(len(g.ids), partitionsShown)], ", ")
		if more := len(g.ids) - partitionsShown; more > 0 {
			partitions += fmt.Sprintf(" and %d more", more)
		}
		notes = append(notes, fmt.Sprintf("Waiting to copy %s to %s", partitions, g.text))
	}
	return notes
}

// blockedNotes returns a line for each reason why partitions accept no writes, the most frequent first.
func blockedNotes(partitions []client.Partition) (notes []string) {
	var groups []group
	for _, p := range partitions {
		if p.Blocked != "" {
			groups = addTo(groups, p.Blocked, p.ID)
		}
	}
	slices.SortStableFunc(groups, func(a, b group) int { return cmp.Compare(len(b.ids), len(a.ids)) })
	others := 0
	for i, g := range groups {
		switch {
		case i >= reasonsShown:
			others += len(g.ids)
		case len(g.ids) == 1:
			notes = append(notes, fmt.Sprintf("%s accepts no writes: %s", g.ids[0], g.text))
		case len(g.ids) <= partitionsShown:
			notes = append(notes, fmt.Sprintf("%s accept no writes: %s", strings.Join(g.ids, ", "), g.text))
		default:
			notes = append(notes, fmt.Sprintf("%s and %d more accept no writes: %s", strings.Join(g.ids[:partitionsShown], ", "), len(g.ids)-partitionsShown, g.text))
		}
	}
	if others > 0 {
		notes = append(notes, fmt.Sprintf("%d more for other reasons (--output json lists all)", others))
	}
	return notes
}

// printNote prints a paragraph. It wraps only on a terminal, so that scripts find a note in one line.
func printNote(w io.Writer, note string) {
	if isTerminal(w) {
		note = wrap(cell(w, note), noteWidth)
	}
	fmt.Fprintf(w, "\n%s\n", note)
}

// wrap breaks a text between words, and indents all lines but the first.
func wrap(text string, width int) string {
	const indent = "  "
	var lines []string
	line := ""
	for i, word := range strings.Split(text, " ") {
		switch {
		case i == 0:
			line = word
		case len(line)+1+len(word) > width:
			lines = append(lines, line)
			line = indent + word
		default:
			line += " " + word
		}
	}
	return strings.Join(append(lines, line), "\n")
}
