package sim

import (
	"fmt"
	"strings"
)

// The hash of a schedule is FNV-1a over words instead of bytes.
const (
	hashStart = 14695981039346656037
	hashPrime = 1099511628211
)

func (w *world) mix(v uint64) {
	h := (w.result.Hash ^ v) * hashPrime
	w.result.Hash = h ^ h>>29
}

// note adds an event at a node to the hash of the schedule, and to the trace.
// Up to three numbers distinguish it from other events of the same kind.
func (w *world) note(what string, node int, a, b, c uint64) {
	w.mix(uint64(node)<<8 | uint64(len(what)))
	w.mix(a)
	w.mix(b)
	w.mix(c)
	if w.opt.Trace != nil {
		fmt.Fprintf(w.opt.Trace, "%12v %c %-12s %d %d %d\n", w.now, 'A'+node, what, a, b, c)
	}
}

// Counts has the number of events of each kind.
type Counts [numCounts]int

type count uint8

const (
	acked count = iota
	refusals
	unknowns
	reads
	staleReads
	repetitions
	expirations
	crashes
	epochs
	snapshots
	wipes
	forgotten
	lostLogs
	rollbacks
	handOvers
	confirmed
	inSyncChanges
	abdications
	comparisons
	damages
	remade
	losses
	scans
	rises
	falls
	releases
	followerReads
	unsettledReads
	followerScans
	departedCopies

	// Only runs with transactions have the counts from here on.
	transactions
	freeReads
	lockedReads
	busyLocks
	waits
	undecided
	recoveries
	inquiries
	idleFinishes
	sameAnswers
	reservations
	groups
	departures
	backups
	brokenPauses
	barriers
	stagedPieces
	tornSnapshots
	ambushes
	pipelines
	copiedSteps
	numCounts
)

var countNames = [numCounts]string{
	"acknowledged writes", "refusals", "unknown outcomes", "reads", "stale reads", "repeated requests", "expirations", "crashes",
	"epochs", "snapshots", "wiped disks", "forgetful logs", "lost logs", "restored disks", "hand-overs", "confirmed reads", "in-sync changes", "abdications",
	"equal copies", "damaged copies", "replaced copies", "losses noticed",
	"scans", "rises of min-in-sync", "falls of min-in-sync", "released copies",
	"reads on followers", "reads left to the primary", "scans on followers", "departures",
	"committed transactions", "reads without locks", "reads with locks", "busy locks", "waits for keys", "decisions of unknown outcome",
	"recovered effects", "inquiries", "repeated finishes", "equal answers", "reservations", "groups", "members that gave up",
	"backups", "broken pauses", "scans behind a barrier", "staged pieces", "torn snapshots", "ambushes",
	"pipelines", "steps answered by copies",
}

func (c Counts) String() string {
	var s strings.Builder
	for i, n := range c {
		if n == 0 {
			continue
		}
		if s.Len() > 0 {
			s.WriteString(", ")
		}
		fmt.Fprintf(&s, "%d %s", n, countNames[i])
	}
	return s.String()
}

func (w *world) count(c count) { w.result.Counts[c]++ }
