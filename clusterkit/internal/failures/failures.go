// Package failures records the replicas on which an application's writes fail, and the partitions
// that have lost their data. It is the source of the log lines, the warnings and the metrics about them.
package failures

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const (
	// retention is how long a failure is reported if its replica stays in sync, and gets no more writes.
	retention = time.Minute
	// logInterval is the shortest time between two log lines about one node.
	logInterval = 10 * time.Second
	// maxMessage limits the characters of an error in a warning or a label.
	maxMessage = 300
)

// Tracker has the failures that one node has seen. Its methods may be called concurrently.
type Tracker struct {
	log *slog.Logger

	mu   sync.Mutex
	last map[replicaID]failure
	// logged is when the last line about each node was written.
	logged map[string]time.Time
}

type replicaID struct {
	node      string
	partition int
}

type failure struct {
	member    topology.Member
	wasInSync bool
	message   string
	at        time.Time
}

// NewTracker returns a tracker without failures.
func NewTracker(log *slog.Logger) *Tracker {
	return &Tracker{log: log, last: map[replicaID]failure{}, logged: map[string]time.Time{}}
}

// Record notes that a replica has failed.
func (t *Tracker) Record(p *topology.Partition, member topology.Member, err error) {
	line, _, _ := strings.Cut(err.Error(), "\n") // without the stack of a panic
	message := fmt.Sprintf("%.*s", maxMessage, strings.Map(printable, line))

	t.mu.Lock()
	defer t.mu.Unlock()
	t.last[replicaID{member.Node, p.Index}] = failure{member: member, wasInSync: p.IsInSync(member), message: message, at: time.Now()}
	if time.Since(t.logged[member.Node]) >= logInterval {
		t.logged[member.Node] = time.Now()
		t.log.Error("a replica is failing", "replica", member.Node, "partition", p.ID, "error", err)
	}
}

// printable replaces control characters, because an error may quote the key of a user.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}

// Clear notes that a replica has stored a write.
func (t *Tracker) Clear(partition int, node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.last, replicaID{node, partition})
}

// Report describes the failing replicas of one node.
type Report struct {
	Node       string
	Partitions int
	// Error is the text of the latest error.
	Error string
	at    time.Time
}

// Reports returns the failures that still matter in the map, sorted by node.
func (t *Tracker) Reports(m *topology.Map) []Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	byNode := map[string]Report{}
	for id, f := range t.last {
		if f.isOver(m, &m.Partitions[id.partition]) {
			delete(t.last, id)
			continue
		}
		report := byNode[id.node]
		if f.at.After(report.at) {
			report = Report{Node: id.node, Partitions: report.Partitions, Error: f.message, at: f.at}
		}
		report.Partitions++
		byNode[id.node] = report
	}
	return slices.SortedFunc(maps.Values(byNode), func(a, b Report) int { return strings.Compare(a.Node, b.Node) })
}

// isOver reports whether the replica has caught up or is gone, or the failure has expired. A node
// that is down needs no report, because the map shows it.
func (f failure) isOver(m *topology.Map, p *topology.Partition) bool {
	current, isMember := m.CurrentMember(p, f.member.Node)
	if !isMember || !m.Present(current) {
		return true
	}
	hasCaughtUp := current != f.member || !f.wasInSync
	return p.IsInSync(current) && (hasCaughtUp || time.Since(f.at) > retention)
}

// Warnings returns one line for each node with failing replicas. The map may be nil.
func (t *Tracker) Warnings(m *topology.Map) (warnings []string) {
	if m == nil {
		return nil
	}
	for _, r := range t.Reports(m) {
		warnings = append(warnings, fmt.Sprintf("%s is failing as a replica of %d of %d partitions: %s", r.Node, r.Partitions, len(m.Partitions), r.Error))
	}
	return warnings
}
