package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// An eviction replaces a member in the map with a new learner on the same node. The node keeps its
// items, so it later receives only those that differ.

const (
	// errorGrace is how long a replica's storage may keep failing after another one has succeeded.
	errorGrace = 200 * time.Millisecond
	// timePerBatch extends [replica.StallTime] for each further [appdata.BatchBytes] of a large item.
	timePerBatch = 500 * time.Millisecond
	// proposeTimeout limits one proposal, so that the round notices a late response.
	proposeTimeout = time.Second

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
}

// isSuspended reports whether a learner has replaced an evicted member, and has not begun to copy.
func (t *term) isSuspended(learner topology.Member) bool {
	e := t.evictions[learner.Node]
	return e.suspended && learner.Incarnation > e.incarnation
}

func (t *term) suspend(member topology.Member) {
	last := t.evictions[member.Node]
	backoff := minBackoff
	switch {
	case last.incarnation == member.Incarnation: // another attempt at the same eviction
		backoff = last.backoff
	case time.Since(last.at) < backoffReset:
		backoff = min(2*last.backoff, maxBackoff)
	}
	t.evictions[member.Node] = eviction{incarnation: member.Incarnation, suspended: true, at: time.Now(), backoff: backoff}
}

// resume lets a learner receive writes again, unless it still has to wait.
func (t *term) resume(learner topology.Member) error {
	if !t.isSuspended(learner) {
		return nil
	}
	e := t.evictions[learner.Node]
	if time.Since(e.at) < e.backoff {
		return fmt.Errorf("%s has failed, and waits %s before it catches up", learner.Node, e.backoff)
	}
	e.suspended = false
	t.evictions[learner.Node] = e
	return nil
}

// evictOverdue evicts one of the missing replicas, if its time is up. It returns an error if the
// partition cannot do without that replica.
func (r *round) evictOverdue(ctx context.Context, m *topology.Map, p *topology.Partition, missing []topology.Member) error {
	for _, member := range missing {
		isSelf := member.Node == r.host.ID
		// This node goes last, because the other replicas reject its requests afterwards.
		if r.waited < r.patience(member) || isSelf && len(missing) > 1 {
			continue
		}
		failure := r.report(member)
		if p.IsInSync(member) && topology.LiveInSync(m, p) <= max(1, m.Config.MinInSync) {
			return fmt.Errorf("%w (MinInSync is %d, so %s needs that replica)", failure, m.Config.MinInSync, p.ID)
		}
		if isSelf {
			r.stepDown()
			return nil
		}
		r.suspend(member)
		if err := r.evict(ctx, member); err != nil && r.ctx.Err() != nil && !errors.Is(err, fault.ErrStale) {
			return failure // this node is probably the one that is cut off
		}
		return nil
	}
	return nil
}

// patience returns how long the round waits for a replica after another one has succeeded.
func (r *round) patience(member topology.Member) time.Duration {
	if err := r.errs[member]; appdata.IsError(err) || errors.Is(err, replica.ErrStalled) {
		return errorGrace
	}
	return replica.StallTime + timePerBatch*time.Duration(appdata.SizeOf(r.req.Items)/appdata.BatchBytes)
}

// evict proposes an eviction once, and waits until the map of this node shows it.
func (t *term) evict(ctx context.Context, member topology.Member) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	req := state.RebuildReplicaRequest{Partition: t.partition.Index, Epoch: t.partition.Epoch, Member: member}
	if err := t.cluster.Propose(ctx, state.RebuildReplica{RebuildReplicaRequest: req}); err != nil {
		return err
	}
	for t.host.Partition(t.partition.Index).IsMember(member) && ctx.Err() == nil {
		wait.Sleep(ctx, time.Millisecond)
	}
	return nil
}

// stepDown evicts the replica on this node, which makes another one the primary. It insists on a
// new epoch, because this node never serves the old one again.
func (t *term) stepDown() {
	ctx := t.host.Context
	index, epoch := t.partition.Index, t.partition.Epoch
	t.cluster.GiveUp(index, epoch)
	for ctx.Err() == nil && t.host.Partition(index).Epoch == epoch {
		err := t.evict(ctx, t.self())
		if errors.Is(err, fault.ErrStale) { // the other replicas have gone down meanwhile
			req := state.TransferRequest{Partition: index, Epoch: epoch, From: t.host.ID, To: t.host.ID}
			err = t.cluster.Propose(ctx, state.Transfer{TransferRequest: req})
		}
		if err != nil {
			wait.Sleep(ctx, wait.MaxRetry)
		}
	}
}
