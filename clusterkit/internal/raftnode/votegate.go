package raftnode

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// VoteGate restricts the votes of a node that has just started. Its disk may have lost
// the end of the Raft log, so its vote could elect a leader that lacks committed
// entries.
//
// The gate opens when a leader has brought the node up to date. Until then, the node
// votes only for a candidate that was up to date since its own start, and whose log is not
// known to be behind. If all voters have restarted, there is none. The node then asks where
// their logs end, and votes for a candidate whose log reaches at least as far as all of them.
//
// After a timeout, the node votes without the missing responses. Those voters may have entries of
// terms that this node has forgotten, so the election then skips some terms.
type VoteGate struct {
	self     raft.ServerID
	voters   func() []raft.ServerID
	upToDate func() bool
	// clusterProtocol is the version that the data directory had recorded at the start.
	clusterProtocol int

	mu sync.Mutex
	// open is set once a leader has brought the node up to date, and expired after the timeout.
	open, expired bool
	ends          map[raft.ServerID]LogEnd
}

// NewVoteGate returns the gate of the server with this Raft ID. voters returns Raft's
// voters, and upToDate reports whether a leader has registered this process.
func NewVoteGate(self raft.ServerID, clusterProtocol int, voters func() []raft.ServerID, upToDate func() bool) *VoteGate {
	return &VoteGate{self: self, clusterProtocol: clusterProtocol, voters: voters, upToDate: upToDate, ends: make(map[raft.ServerID]LogEnd)}
}

// voteGateTimeout is how long the gate waits for voters that do not answer.
const voteGateTimeout = 3 * time.Second

// MaxServers limits the number of servers that a node remembers.
const MaxServers = 1024

// LogEnd is the position of the last entry of a Raft log.
type LogEnd struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	// UpToDate is true if a leader has brought this log up to date since the node
	// started.
	UpToDate bool `json:"up_to_date,omitempty"`
}

// LogEndOf returns the end of the log of a running Raft server.
func LogEndOf(r *raft.Raft, upToDate bool) LogEnd {
	stats := r.Stats()
	number := func(key string) uint64 {
		n, _ := strconv.ParseUint(stats[key], 10, 64)
		return n
	}
	if index := number("last_snapshot_index"); index > number("last_log_index") {
		return LogEnd{Term: number("last_snapshot_term"), Index: index, UpToDate: upToDate}
	}
	return LogEnd{Term: number("last_log_term"), Index: number("last_log_index"), UpToDate: upToDate}
}

// Before reports whether a log that ends here is shorter than one that ends at o, in the
// sense of Raft's elections.
func (e LogEnd) Before(o LogEnd) bool {
	return e.Term < o.Term || e.Term == o.Term && e.Index < o.Index
}

// RecordLogEnd records where the log of another server ends.
func (g *VoteGate) RecordLogEnd(id raft.ServerID, end LogEnd) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.open && len(g.ends) < MaxServers {
		g.ends[id] = end
	}
}

// Expire opens the gate after its timeout, unless the context ends first.
func (g *VoteGate) Expire(ctx context.Context) {
	_ = sleep.For(ctx, voteGateTimeout)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = g.open || g.upToDate()
	g.expired = true
}

// isOpen reports whether this node votes for a candidate regardless of the other voters' logs.
func (g *VoteGate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = g.open || g.upToDate()
	return g.open || g.expired
}

// supports reports whether this node may vote for a server whose log ends at candidate.
func (g *VoteGate) supports(server raft.ServerID, candidate LogEnd) bool {
	if g.isOpen() {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	voters := g.voters() // none before Raft runs
	if g.ends[server].UpToDate {
		// The candidate may have been paused or isolated since.
		return !slices.ContainsFunc(voters, func(id raft.ServerID) bool { return id != server && candidate.Before(g.ends[id]) })
	}
	for _, id := range voters {
		if end, known := g.ends[id]; id != g.self && (!known || candidate.Before(end)) {
			return false
		}
	}
	return len(voters) > 0
}

// mayHaveForgotten reports whether this node is not up to date, and another voter may have entries that
// the candidate's election would undo.
func (g *VoteGate) mayHaveForgotten(request *raft.RequestPreVoteRequest) bool {
	candidate := LogEnd{Term: request.LastLogTerm, Index: request.LastLogIndex}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open {
		return false
	}
	return slices.ContainsFunc(g.voters(), func(id raft.ServerID) bool {
		end, known := g.ends[id]
		isOverruled := g.expired && candidate.Before(end)
		return id != g.self && (!known || end.Term >= request.Term || isOverruled)
	})
}

// quorumRestarted reports whether this node and enough other voters for a quorum wait for their first
// leader. A higher term then deposes no leader.
func (g *VoteGate) quorumRestarted() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	voters := g.voters()
	waiting := 0
	for _, id := range voters {
		if end, known := g.ends[id]; id == g.self || known && !end.UpToDate {
			waiting++
		}
	}
	return 2*waiting > len(voters)
}

// skipTerms returns a response that moves a candidate to a higher term, or nil if its term cannot
// have had a leader. Raft would treat the different entries of two leaders of one term as equal.
//
// Forgotten elections may have skipped terms too. A server with their entries would then win the next
// election, and undo all later changes. So the new term is the time, which an older disk cannot set back.
// If that is too low, a random skip at least avoids equal terms.
func (g *VoteGate) skipTerms(request *raft.RequestPreVoteRequest) *raft.RequestPreVoteResponse {
	if request.Term > request.LastLogTerm+protocol.ForgottenTerms || !g.mayHaveForgotten(request) {
		return nil
	}
	term := request.Term + protocol.ForgottenTerms + rand.Uint64N(protocol.ForgottenTerms)
	if now := uint64(time.Now().UnixMilli()); g.clusterProtocol >= protocol.ClockTerms && isClockTerm(now) {
		term = max(term, now)
	}
	return &raft.RequestPreVoteResponse{Term: term}
}

// refusal returns the answer to a vote request that this node does not support, and nil
// for all other requests.
func (g *VoteGate) refusal(request any) any {
	switch request := request.(type) {
	case *raft.RequestPreVoteRequest:
		if !g.supports(raft.ServerID(request.ID), LogEnd{Term: request.LastLogTerm, Index: request.LastLogIndex}) {
			return &raft.RequestPreVoteResponse{}
		}
		if skip := g.skipTerms(request); skip != nil {
			return skip
		}
	case *raft.RequestVoteRequest:
		if !g.supports(raft.ServerID(request.ID), LogEnd{Term: request.LastLogTerm, Index: request.LastLogIndex}) {
			return &raft.RequestVoteResponse{}
		}
	}
	return nil
}
