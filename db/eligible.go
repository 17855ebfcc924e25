package db

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// An eligible replica has left the in-sync set, and can still be elected. So it must have each write
// that a client has seen, and the primary revokes the eligibility before it reveals any other.
//
// A new primary cannot tell whether its own last write has reached the eligible replicas. An idle
// primary therefore settles its replicas: it tells them that all writes so far have.

const (
	// settleDelay is how long a partition is idle before its replicas are settled.
	settleDelay = 50 * time.Millisecond
	// settleWait is how long the end of a term waits for that.
	settleWait = 100 * time.Millisecond
)

// bypassesEligible reports whether the success of the round could reveal a write that an eligible
// replica lacks.
func (r *round) bypassesEligible(p *topology.Partition) bool {
	if len(p.Eligible) == 0 {
		return false
	}
	cleansKeys := !r.opened || !r.dirty.isEmpty()
	return r.req.Op == follower.OpStore || cleansKeys && !r.host.IsSettled(p)
}

// RevokeEligible ends the eligibility of all replicas of a partition that this node leads.
func (db *DB) RevokeEligible(ctx context.Context, p *topology.Partition) error {
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()
	return db.host.RevokeEligible(ctx, p)
}

// settleAgain has an idle partition settled again, if this node leads it. Its followers serve no local
// reads until they get the new [follower.Request.ReadVersion].
func (db *DB) settleAgain(partition int) {
	if t := db.term(partition); t != nil {
		select {
		case t.reconfigured <- struct{}{}:
		default:
		}
	}
}

func (t *term) needsSettling() bool {
	return !t.settled && t.opened && t.dirty.isEmpty()
}

// whenIdle returns a channel that delivers when [term.settle] is due, or nil.
func (t *term) whenIdle() <-chan time.Time {
	if !t.needsSettling() {
		return nil
	}
	return time.After(settleDelay)
}

// settle is no round, because a replica that misses the request loses no data. It waits for the
// responses only if the term has ended, so that they precede a handover.
func (t *term) settle() {
	if !t.needsSettling() {
		return
	}
	ctx, cancel := context.WithTimeout(t.host.Context, settleWait)
	defer cancel()
	end, err := t.host.Sequencer.BeginWrite(ctx, t.partition.Index)
	if err != nil {
		return
	}
	defer end()
	t.settled = true
	m, p := t.current()
	req := follower.Request{Op: follower.OpSettle, Partition: p.Index, Sequence: t.nextVersion(), Clean: true, ReadVersion: t.readVersion(m, p)}
	var calls wait.Group
	for _, member := range p.Members {
		if m.Present(member) {
			calls.Go(func() { t.sendSettle(member, req) })
		}
	}
	t.host.Calls.Go(func() { _ = calls.Wait(context.Background()) })
	if t.ctx.Err() != nil {
		_ = calls.Wait(ctx)
	}
}

func (t *term) sendSettle(member topology.Member, req follower.Request) {
	ctx, cancel := context.WithTimeout(t.host.Context, follower.StallTime)
	defer cancel()
	req.Member = member
	_, _ = t.host.Call(ctx, req)
}
