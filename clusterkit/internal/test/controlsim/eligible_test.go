package controlsim

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// This file contains what a DB adds to the application: it revokes the eligibility of replicas
// before it acknowledges a write, and reports a storage that has lost writes.

// chooseProgram decides whether a new process has a DB. Some have none, as after a rollback.
func (n *simNode) chooseProgram() {
	n.hasDB = n.w.opt.db && (len(n.suspect) > 0 || n.w.chance(0.9))
}

func (n *simNode) storageReport() *state.StorageReport {
	if !n.hasDB {
		return nil
	}
	report := &state.StorageReport{TracksWrites: true}
	if n.w.opt.broken != breakSuspect {
		report.Suspect = slices.Clone(n.suspect)
	}
	return report
}

// mustRevoke reports whether a write has to wait for a revocation, and proposes it.
func (n *simNode) mustRevoke(i int) bool {
	p := &n.m.Partitions[i]
	if len(p.Eligible) == 0 || !n.hasDB || n.w.opt.broken == breakRevoke {
		return false
	}
	n.propose(state.RevokeEligible{Partition: i, Version: p.Version}, func(state.Result, error) {})
	return true
}

// loseDatabase restarts a node with its data directory, but without the data of one partition.
func (w *simWorld) loseDatabase(n *simNode) {
	if !n.up {
		return
	}
	p := &w.raft.state.Partitions[w.rng.IntN(len(w.writes))]
	w.say("%s loses its data of %s", n.name, p.ID)
	w.result.lostDatabases++
	w.crashFor(n, w.outage())
	n.data[p.Index] = nil
	n.suspect = append(n.suspect, p.ID)
}
