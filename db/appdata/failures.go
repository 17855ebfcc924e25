package appdata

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

// This file records the replicas on which an application's writes fail, and failures_losses.go the
// partitions that have lost their data. They are the source of the log lines, the warnings and the
// metrics about them.

const (
	// retention is how long a failure is reported if its replica stays in sync, and gets no more writes.
	retention = time.Minute
	// logInterval is the shortest time between two log lines about one node.
	logInterval = 10 * time.Second
	// maxMessage limits the characters of an error in a warning or a label.
	maxMessage = 300
)

// Failures has the failures that one node has seen. Its methods may be called concurrently.
type Failures struct {
	log *slog.Logger

	mu   sync.Mutex
	last map[replicaID]failure
	// logged is when the last line about each node was written.
	logged map[string]time.Time
	// successes counts the writes that each node has stored.
	successes map[string]uint64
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
	// rejection is set by [Failures.RecordRejection]. successes is the count of its node at that time.
	rejection bool
	successes uint64
}

// NewFailures returns a tracker without failures.
func NewFailures(log *slog.Logger) *Failures {
	return &Failures{log: log, last: map[replicaID]failure{}, logged: map[string]time.Time{}, successes: map[string]uint64{}}
}

// Record notes that a replica has failed.
func (t *Failures) Record(p *topology.Partition, member topology.Member, err error) {
	t.record(p, failure{member: member}, err)
}

// RecordRejection notes that a replica has failed a request, as all others have. The request may be at
// fault, so the report ends when the node stores a write of any partition.
func (t *Failures) RecordRejection(p *topology.Partition, member topology.Member, err error) {
	t.record(p, failure{member: member, rejection: true}, fmt.Errorf("%w (all replicas fail, so the cause may be one item)", err))
}

func (t *Failures) record(p *topology.Partition, f failure, err error) {
	f.wasInSync = p.IsInSync(f.member)
	f.message = DescribeFailure(err)
	f.at = time.Now()
	node := f.member.Node

	t.mu.Lock()
	defer t.mu.Unlock()
	f.successes = t.successes[node]
	t.last[replicaID{node, p.Index}] = f
	if time.Since(t.logged[node]) >= logInterval {
		t.logged[node] = f.at
		t.log.Error("a replica is failing", "replica", node, "partition_id", p.ID, "error", err)
	}
}

// DescribeFailure returns the error of an application as one short line, without the stack of a panic.
func DescribeFailure(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return fmt.Sprintf("%.*s", maxMessage, strings.Map(printable, line))
}

// printable replaces control characters, because an error may quote the key of a user.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}

// Clear notes that a replica has stored a write.
func (t *Failures) Clear(partition int, node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.last, replicaID{node, partition})
	t.successes[node]++
}

// FailureReport describes the failing replicas of one node.
type FailureReport struct {
	Node       string
	Partitions int
	// Error is the text of the latest error.
	Error string
	at    time.Time
}

// Reports returns the failures that still matter in the map, sorted by node.
func (t *Failures) Reports(m *topology.Map) []FailureReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	byNode := map[string]FailureReport{}
	for id, f := range t.last {
		isRefuted := f.rejection && t.successes[id.node] > f.successes
		if isRefuted || f.isOver(m, &m.Partitions[id.partition]) {
			delete(t.last, id)
			continue
		}
		report := byNode[id.node]
		if f.at.After(report.at) {
			report = FailureReport{Node: id.node, Partitions: report.Partitions, Error: f.message, at: f.at}
		}
		report.Partitions++
		byNode[id.node] = report
	}
	return slices.SortedFunc(maps.Values(byNode), func(a, b FailureReport) int { return strings.Compare(a.Node, b.Node) })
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
func (t *Failures) Warnings(m *topology.Map) (warnings []string) {
	if m == nil {
		return nil
	}
	for _, r := range t.Reports(m) {
		warnings = append(warnings, fmt.Sprintf("%s is failing as a replica of %d of %d partitions: %s", r.Node, r.Partitions, len(m.Partitions), r.Error))
	}
	return warnings
}
