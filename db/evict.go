package db

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// An eviction replaces a member in the map with a new learner on the same node. The node keeps its
// items, so it later receives only those that differ.

const (
	// errorGrace is how long a replica's storage may keep failing after another one has succeeded.
	errorGrace = 200 * time.Millisecond
	// timePerBatch extends [follower.StallTime] for each further [appdata.BatchBytes] of a large item.
	timePerBatch = 500 * time.Millisecond

	// An evicted node waits before it catches up. The wait doubles with each eviction, and starts
	// from the minimum again after backoffReset without one.
	minBackoff   = time.Second
	maxBackoff   = 16 * time.Second
	backoffReset = time.Minute
)

// eviction is the last eviction of a node from one partition.
type eviction struct {
	// incarnation is that of the evicted member.
	incarnation uint64
	// suspended is set until the node asks to catch up. Meanwhile it gets no writes.
	suspended bool
	at        time.Time
	backoff   time.Duration
	cause     error
}

// isSuspended reports whether a learner has replaced an evicted member, and has not begun to copy.
func (t *term) isSuspended(learner topology.Member) bool {
	e := t.evictions[learner.Node]
	return e.suspended && learner.Incarnation > e.incarnation
}

// leavesOut reports whether a round can skip a learner whose node is up. A program that calls
// CopyPartitions in place of NewDB never subscribes, so it would join without the skipped writes.
func (t *term) leavesOut(m *topology.Map, learner topology.Member) bool {
	return t.isSuspended(learner) && t.hasDB(m, learner.Node)
}

// hasDB reports whether the current process of a node is known to have a DB.
func (t *term) hasDB(m *topology.Map, node string) bool {
	n := m.Node(node)
	return n.TracksWrites || t.withDB[node] == n.Process
}

func (t *term) suspend(member topology.Member, cause error) {
	last := t.evictions[member.Node]
	backoff := minBackoff
	switch {
	case last.incarnation == member.Incarnation: // another attempt at the same eviction
		backoff = last.backoff
	case time.Since(last.at) < backoffReset:
		backoff = sleep.Backoff{Min: minBackoff, Max: maxBackoff}.Next(last.backoff)
	}
	t.evictions[member.Node] = eviction{incarnation: member.Incarnation, suspended: true, at: time.Now(), backoff: backoff, cause: cause}
}

// resume lets a learner receive writes again, unless it still has to wait.
func (t *term) resume(learner topology.Member) error {
	if !t.isSuspended(learner) {
		return nil
	}
	e := t.evictions[learner.Node]
	if time.Since(e.at) < e.backoff {
		return fmt.Errorf("the next attempt begins %s after this failure: %s", e.backoff, e.cause.Error())
	}
	e.suspended = false
	t.evictions[learner.Node] = e
	return nil
}

// evictOverdue evicts one of the missing replicas, if its time is up. It ends the round if the
// partition cannot do without that replica, or if it is the one on this node.
func (r *round) evictOverdue(ctx context.Context, m *topology.Map, p *topology.Partition, missing []topology.Member) (done bool, err error) {
	for _, member := range missing {
		isSelf := member.Node == r.host.ID
		// This node goes last, because the other replicas reject its requests afterwards.
		waitsForOthers := len(missing) > 1 || r.departingReader(p) != ""
		if r.waited < r.patience(member) || isSelf && waitsForOthers {
			continue
		}
		failure := r.report(member)
		if p.IsInSync(member) && !follower.CanSpareOne(m, p) {
			return true, fmt.Errorf("%w (MinInSync is %d, so %s needs that replica)", failure, m.Config.MinInSync, p.ID)
		}
		if state.IsLastToStay(m, p, member) {
			return true, fmt.Errorf("%w (the other replicas of %s are stopping)", failure, p.ID)
		}
		if isSelf {
			// If this eviction is what ends the epoch, all remaining replicas have executed the request.
			if !r.host.StepDown(r.partition) {
				return true, failure
			}
			return true, nil
		}
		r.suspend(member, failure)
		if err := r.host.Evict(ctx, r.partition, member); err != nil && r.ctx.Err() != nil && !errors.Is(err, fault.ErrStale) {
			return true, failure // this node is probably the one that is cut off
		}
		return false, nil
	}
	return false, nil
}

// patience returns how long the round waits for a replica after another one has succeeded.
func (r *round) patience(member topology.Member) time.Duration {
	if err := r.errs[member]; appdata.IsError(err) || errors.Is(err, follower.ErrStalled) {
		return errorGrace
	}
	return follower.StallTime + timePerBatch*time.Duration(appdata.SizeOf(r.req.Items)/appdata.BatchBytes)
}
