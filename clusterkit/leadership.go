package clusterkit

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

// transferRoundTrips is how many round trips Raft may need to bring a successor up to date: one for
// the request in flight, one for the newer entries, and one to confirm them.
const transferRoundTrips = 3

// leadership transfers the Raft leadership of this node. It owns Raft's election timeout, because
// that also limits a transfer.
type leadership struct {
	links *links.Monitor
	// choices counts the calls of choose.
	choices atomic.Uint64

	mu sync.Mutex
	// forVotes and forTransfer are the election timeouts that slow voters and a transfer need, or 0.
	forVotes, forTransfer time.Duration
}

// choose returns the index of one of n possible successors. It differs between calls, so that one
// unfit successor cannot block all attempts.
func (l *leadership) choose(n int) int { return int(l.choices.Add(1) % uint64(n)) }

// waitForVotes sets how long this node waits for votes as a candidate. 0 means the default.
func (l *leadership) waitForVotes(r *raft.Raft, timeout time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forVotes = timeout
	return l.reload(r)
}

// waitForTransfer sets how long Raft tries to transfer the leadership. 0 means the default.
func (l *leadership) waitForTransfer(r *raft.Raft, timeout time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forTransfer = timeout
	return l.reload(r)
}

// reload gives Raft the longest timeout that is needed. The caller holds the lock.
func (l *leadership) reload(r *raft.Raft) error {
	config := r.ReloadableConfig()
	config.ElectionTimeout = max(raftnode.ElectionTimeout, l.forVotes, l.forTransfer)
	if err := r.ReloadConfig(config); err != nil {
		return fmt.Errorf("set the election timeout: %w", err)
	}
	return nil
}

// transfer transfers the Raft leadership to any other voter. It does nothing if this node is not
// the leader.
func (l *leadership) transfer(ctx context.Context, r *raft.Raft) error {
	if r.State() != raft.Leader || ctx.Err() != nil {
		return ctx.Err()
	}
	return l.await(ctx, r, r.LeadershipTransfer)
}

// await begins a transfer, and waits for its outcome.
func (l *leadership) await(ctx context.Context, r *raft.Raft, begin func() raft.Future) error {
	timeout := raftnode.ElectionTimeout + transferRoundTrips*l.links.State().LongestRoundTrip()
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

// transferLeadershipTo transfers the Raft leadership to a voter.
func (c *controller) transferLeadershipTo(ctx context.Context, r *raft.Raft, to raft.ServerID) error {
	addr, err := c.addressBook.ServerAddr(to)
	if err != nil {
		return err
	}
	begin := func() raft.Future { return r.LeadershipTransferToServer(to, addr) }
	if err := c.leadership.await(ctx, r, begin); err != nil {
		return fmt.Errorf("transfer the Raft leadership to %s: %w", to, err)
	}
	return nil
}
