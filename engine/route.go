package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/trace"
)

// RouteTimeout is how long a request waits for a primary that serves. After
// that it is refused, and nothing has been executed.
const RouteTimeout = 3 * time.Second

// retryBackoff is the delay after which a request retries although no change was announced.
// It is short after a change, because the new primary may not have seen that change yet.
var retryBackoff = sleep.Backoff{Min: 2 * time.Millisecond, Max: 50 * time.Millisecond}

// Unavailable is the error of a request that could not be executed in time.
// Nothing was executed.
type Unavailable struct{ Reason string }

func (u *Unavailable) Error() string { return u.Reason }

// Retries repeats a request until it was executed, or until the context or
// [RouteTimeout] ends:
//
//	for retries := n.Retries(ctx); retries.Next(); {
//		answer, err := send(request)
//		if !retries.Again(err) {
//			return answer, err
//		}
//	}
//	return nil, retries.Err()
type Retries struct {
	node    *Node
	ctx     context.Context
	changed <-chan struct{}
	delay   time.Duration
	until   time.Time
	reason  error
	// cause is that of the next wait.
	cause trace.Cause
	// Trace, if set, gets the waits in place of the context's trace.
	Trace *trace.Request
	// Deadline, if set, ends the attempts like the context.
	Deadline time.Time
	// Task, if set, is a caller that may only block between Leave and Return.
	Task interface {
		Leave()
		Return()
	}
}

// Retries returns the attempts of one request.
func (n *Node) Retries(ctx context.Context) Retries {
	return Retries{node: n, ctx: ctx, cause: trace.Cause{Kind: trace.Failover}}
}

// Next returns true at once for the first attempt. For the others it first waits
// until a role or the map changes, or for a short time.
func (r *Retries) Next() bool {
	if r.changed != nil && !r.wait() {
		return false
	}
	r.changed = r.node.changed.Next() // before the attempt, so that no change is missed
	return true
}

func (r *Retries) wait() bool {
	if r.until.IsZero() {
		r.until, r.delay = time.Now().Add(RouteTimeout), retryBackoff.Min
	}
	if !r.Deadline.IsZero() && r.Deadline.Before(r.until) {
		r.until = r.Deadline
	}
	defer cmp.Or(r.Trace, trace.From(r.ctx)).SinceOn(r.cause.Kind, r.cause.Node, time.Now())
	if r.Task != nil {
		r.Task.Leave()
		defer r.Task.Return()
	}
	select {
	case <-r.changed:
		r.delay = retryBackoff.Min
	case <-time.After(min(r.delay, time.Until(r.until))):
		r.delay = retryBackoff.Next(r.delay)
	case <-r.ctx.Done():
		return false
	}
	return time.Now().Before(r.until)
}

// Extend adds to the [RouteTimeout], for an attempt that has spent this time on work and not on waiting for a
// primary. The Deadline still applies.
func (r *Retries) Extend(d time.Duration) {
	if !r.until.IsZero() {
		r.until = r.until.Add(d)
	}
}

// Again reports whether the error proves that nothing was executed: ErrNotServing
// or [peer.NotExecuted].
func (r *Retries) Again(err error) bool {
	if e := (*peer.NotExecuted)(nil); errors.As(err, &e) {
		r.reason = e.Cause
		return true
	}
	r.reason = err
	return errors.Is(err, ErrNotServing)
}

// Err returns [Unavailable] with the reason of the last attempt. A lost majority is added,
// because no retry helps then.
func (r *Retries) Err() error {
	if err := r.node.cluster.CheckMajority(); err != nil {
		return &Unavailable{fmt.Sprintf("%v; %v", r.reason, err)}
	}
	return &Unavailable{r.reason.Error()}
}

// Route finds the primary of a partition for a request, and repeats the request
// like [Retries]. Between Next and Again, the fields say where to send it.
type Route struct {
	Retries
	part      int
	Partition *clusterkit.Partition
	Primary   *clusterkit.Node
	// Replica is set if this node is the primary.
	Replica *Replica
}

// Route returns the attempts to reach a partition. The node must have a map.
func (n *Node) Route(ctx context.Context, part int) Route {
	return Route{Retries: n.Retries(ctx), part: part}
}

// Next waits until the partition has a primary, if necessary.
func (r *Route) Next() bool {
	for r.Retries.Next() {
		m := r.node.cluster.Map()
		r.Partition = &m.Partitions[r.part]
		r.Primary, r.Replica = m.Node(r.Partition.Primary), nil
		r.cause = trace.Cause{Kind: trace.Failover}
		if r.Primary == nil {
			r.reason = fmt.Errorf("%s has no primary", r.Partition.ID)
			continue
		}
		if r.Primary.ID != r.node.self.Node {
			return true
		}
		if r.Replica = r.node.Replica(uint32(r.part)); r.Replica != nil {
			return true
		}
		r.reason = fmt.Errorf("%s: the primary %s is still starting", r.Partition.ID, r.Primary.ID)
		if r.node.storage.Damaged(uint32(r.part)) != nil {
			r.reason = fmt.Errorf("%s: the copy on the primary %s is damaged", r.Partition.ID, r.Primary.ID)
		}
	}
	return false
}

// Again is like [Retries.Again], and says for Err which primary did not execute the
// request.
func (r *Route) Again(err error) bool {
	if !r.Retries.Again(err) {
		return false
	}
	r.cause = trace.Cause{Kind: trace.Failover, Node: r.Primary.ID}
	if r.Replica != nil {
		r.cause = r.Replica.rejectionCause()
	}
	switch m := r.node.cluster.Map(); {
	case len(m.Nodes) < m.Config.MinInSync:
		r.reason = fmt.Errorf("%s: min-in-sync requires %d nodes, and the cluster has %d: let another node join, or lower min-in-sync", r.Partition.ID, m.Config.MinInSync, len(m.Nodes))
	case r.Replica == nil && strings.HasPrefix(err.Error(), r.Partition.ID+": "):
		r.reason = err // the other node has named the partition and the cause
	case r.Replica == nil:
		r.reason = fmt.Errorf("%s: the request to the primary %s has failed: %w", r.Partition.ID, r.Primary.ID, err)
	default:
		r.reason = fmt.Errorf("%s: the primary %s accepts no requests now: %s", r.Partition.ID, r.Primary.ID, r.Replica.obstacle())
	}
	return true
}

// Forwarding returns a context for a write that is forwarded to the primary of an
// epoch. The context ends soon after the partition has entered a later epoch,
// because a deposed primary may never answer. The caller calls done when it has
// the answer. The error is [peer.NotExecuted] if the epoch has ended already.
func (n *Node) Forwarding(ctx context.Context, p *clusterkit.Partition) (_ context.Context, done func(), err error) {
	ctx, done = n.inflight.Begin(ctx, p.Index, p.Epoch)
	if n.cluster.Map().Partitions[p.Index].Epoch != p.Epoch {
		done()
		return nil, nil, &peer.NotExecuted{Cause: ErrNotServing}
	}
	return ctx, done, nil
}
