package raftnode

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Confirm returns nil if this server still led the term at some moment after the call. So no other
// leader was elected before the call. It writes nothing to any disk.
//
// The proof is that a majority of the voters answers, in this term, requests that were sent after
// the call. Raft's own VerifyLeader is not enough: in hashicorp/raft 1.8.0, it also counts servers
// without a vote, and answers to requests that were sent earlier.
//
// While this server's disk hangs, Confirm waits. The error is the context's, or matches
// [fault.ErrNoLeader].
func (t *Transport) Confirm(ctx context.Context, r *raft.Raft, term uint64) error {
	round := t.answers.beginRound()
	if !t.writes.stalled() {
		r.VerifyLeader() // only because it sends heartbeats at once
	}
	recheck := time.NewTicker(heartbeatPatience)
	defer recheck.Stop()
	for {
		arrived := t.answers.arrived.Next()
		confirmed := t.answers.hasMajority(r.GetConfiguration().Configuration().Servers, t.gate.self, term, round)
		// This server is a part of the majority, so its own term is read last.
		if r.State() != raft.Leader || r.CurrentTerm() != term {
			return fmt.Errorf("%w: this node no longer leads term %d", fault.ErrNoLeader, term)
		}
		if confirmed && !t.writes.stalled() {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-arrived:
		case <-recheck.C:
		}
	}
}

// answers records which servers still follow this leader. Each call of Confirm begins a round, and
// a request belongs to the round in which it was sent. For example, an answer to a request of round
// 7 counts for the calls that began rounds 6 and 7, but not for the call that began round 8.
type answers struct {
	arrived wait.Broadcast

	mu    sync.Mutex
	round uint64
	// term is the newest term with an answer, and latest has the highest round that each server has
	// answered in it.
	term   uint64
	latest map[raft.ServerID]uint64
}

func newAnswers() *answers {
	return &answers{latest: map[raft.ServerID]uint64{}}
}

func (a *answers) beginRound() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.round++
	return a.round
}

func (a *answers) currentRound() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.round
}

// record notes that a server was still in the term when it answered a request of the round.
func (a *answers) record(server raft.ServerID, term, round uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if term > a.term {
		a.term = term
		clear(a.latest)
	}
	if term == a.term && round > a.latest[server] {
		a.latest[server] = round
		a.arrived.Notify()
	}
}

// hasMajority reports whether most voters have answered the round, or a later one. self needs no answer.
func (a *answers) hasMajority(servers []raft.Server, self raft.ServerID, term, round uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters, following := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == self || a.term == term && a.latest[s.ID] >= round {
			following++
		}
	}
	return 2*following > voters
}
