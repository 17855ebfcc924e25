package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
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

// finding is a text and the nodes or partitions that report it, such as "the disk is full" with
// node-2 and node-10. The status prints it once for all of them.
type finding struct {
	text string
	ids  []string
}

// addTo adds an ID to the finding of the text. A new text gets a finding at the end.
func addTo(findings []finding, text, id string) []finding {
	i := slices.IndexFunc(findings, func(f finding) bool { return f.text == text })
	if i < 0 {
		return append(findings, finding{text, []string{id}})
	}
	findings[i].ids = append(findings[i].ids, id)
	return findings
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
	var findings []finding
	for _, w := range s.Warnings {
		if w.Cluster {
			notes = append(notes, "Warning: "+w.Message)
		} else {
			findings = addTo(findings, w.Message, w.Node)
		}
	}
	for _, f := range findings {
		ids := slices.Compact(slices.SortedFunc(slices.Values(f.ids), session.CompareIDs))
		from := strings.Join(ids, ", ")
		if len(ids) > 1 && len(ids) == len(s.Nodes) {
			from = fmt.Sprintf("all %d nodes", len(ids))
		}
		notes = append(notes, fmt.Sprintf("Warning from %s: %s", from, f.text))
	}
	return notes
}

// waitingNotes returns a line for each node and reason for which copies wait.
func waitingNotes(copies []client.WaitingCopy) (notes []string) {
	var findings []finding
	for _, c := range copies {
		findings = addTo(findings, c.Node+": "+c.Waiting, c.Partition)
	}
	for i, f := range findings {
		if i == reasonsShown {
			return append(notes, "More copies wait for other reasons (kvctl migration ls lists all)")
		}
		partitions := strings.Join(f.ids[:min(len(f.ids), partitionsShown)], ", ")
		if more := len(f.ids) - partitionsShown; more > 0 {
			partitions += fmt.Sprintf(" and %d more", more)
		}
		notes = append(notes, fmt.Sprintf("Waiting to copy %s to %s", partitions, f.text))
	}
	return notes
}

// blockedNotes returns a line for each reason why partitions accept no writes, the most frequent first.
func blockedNotes(partitions []client.Partition) (notes []string) {
	var findings []finding
	for _, p := range partitions {
		if p.Blocked != "" {
			findings = addTo(findings, p.Blocked, p.ID)
		}
	}
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(len(b.ids), len(a.ids)) })
	others := 0
	for i, f := range findings {
		switch {
		case i >= reasonsShown:
			others += len(f.ids)
		case len(f.ids) == 1:
			notes = append(notes, fmt.Sprintf("%s accepts no writes: %s", f.ids[0], f.text))
		case len(f.ids) <= partitionsShown:
			notes = append(notes, fmt.Sprintf("%s accept no writes: %s", strings.Join(f.ids, ", "), f.text))
		default:
			notes = append(notes, fmt.Sprintf("%s and %d more accept no writes: %s", strings.Join(f.ids[:partitionsShown], ", "), len(f.ids)-partitionsShown, f.text))
		}
	}
	if others > 0 {
		notes = append(notes, fmt.Sprintf("%d more for other reasons (--output json lists all)", others))
	}
	return notes
}

// printNote prints a paragraph. It wraps only on a terminal, so that scripts find a note in one line.
func printNote(w io.Writer, note string) {
	if session.IsTerminal(w) {
		note = wrap(session.Cell(w, note), noteWidth)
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
