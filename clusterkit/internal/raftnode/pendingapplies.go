package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// PendingApplies tracks the goroutines that wait for answers of Raft. When Raft shuts
// down, it drops the entries that are on their way to the state machine, and never
// answers the goroutines that wait for them (hashicorp/raft 1.8.0, runFSM). So all of
// them must have finished before the shutdown.
type PendingApplies struct {
	mu    sync.Mutex
	ended bool
	wg    wait.Group
}

// pendingAppliesTimeout limits the wait for answers before a shutdown. A healthy disk
// answers within this time.
const pendingAppliesTimeout = time.Second

// Run starts the goroutine. It returns false if Raft is already shutting down.
func (p *PendingApplies) Run(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.wg.Go(f)
	}
	return !p.ended
}

// Shutdown shuts Raft down when no goroutine waits for it, or after
// pendingAppliesTimeout. The result is Raft's own.
func (p *PendingApplies) Shutdown(r *raft.Raft) raft.Future {
	p.mu.Lock()
	p.ended = true
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), pendingAppliesTimeout)
	defer cancel()
	_ = p.wg.Wait(ctx)
	return r.Shutdown()
}

// Wait waits until no goroutine is left, or the context ends.
func (p *PendingApplies) Wait(ctx context.Context) error { return p.wg.Wait(ctx) }
