package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// This file hands the Raft leadership of a node to another voter, and sets the election
// timeout that slow links need.

// transferRoundTrips is how many round trips Raft may need to bring a successor up to date: one for
// the request in flight, one for the newer entries, and one to confirm them.
const transferRoundTrips = 3

// Leadership transfers the Raft leadership of this node. It owns Raft's election timeout, because
// that also limits a transfer.
type Leadership struct {
	// Links knows the round trips to the other nodes.
	Links *links.Monitor
	// choices counts the calls of Choose.
	choices atomic.Uint64

	mu sync.Mutex
	// forVotes and forTransfer are the election timeouts that slow voters and a transfer need, or 0.
	forVotes, forTransfer time.Duration
}

// Choose returns the index of one of n possible successors. It differs between calls, so that one
// unfit successor cannot block all attempts.
func (l *Leadership) Choose(n int) int { return int(l.choices.Add(1) % uint64(n)) }

// WaitForVotes sets how long this node waits for votes as a candidate. 0 means the default.
func (l *Leadership) WaitForVotes(r *raft.Raft, timeout time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forVotes = timeout
	return l.reload(r)
}

// waitForTransfer sets how long Raft tries to transfer the leadership. 0 means the default.
func (l *Leadership) waitForTransfer(r *raft.Raft, timeout time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forTransfer = timeout
	return l.reload(r)
}

// reload gives Raft the longest timeout that is needed. The caller holds the lock.
func (l *Leadership) reload(r *raft.Raft) error {
	config := r.ReloadableConfig()
	config.ElectionTimeout = max(raftnode.ElectionTimeout, l.forVotes, l.forTransfer)
	if err := r.ReloadConfig(config); err != nil {
		return fmt.Errorf("set the election timeout: %w", err)
	}
	return nil
}

// Transfer transfers the Raft leadership to any other voter. It does nothing if this node is not
// the leader.
func (l *Leadership) Transfer(ctx context.Context, r *raft.Raft) error {
	if r.State() != raft.Leader || ctx.Err() != nil {
		return ctx.Err()
	}
	return l.Await(ctx, r, r.LeadershipTransfer)
}

// Await begins a transfer, and waits for its outcome.
func (l *Leadership) Await(ctx context.Context, r *raft.Raft, begin func() raft.Future) error {
	timeout := raftnode.ElectionTimeout + transferRoundTrips*l.Links.State().LongestRoundTrip()
	if err := l.waitForTransfer(r, timeout); err != nil {
		return err
	}
	ended := make(chan error, 1)
	// Raft answers only when its disk does.
	go func() {
		err := begin().Error()
		ended <- errors.Join(err, l.waitForTransfer(r, 0))
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
