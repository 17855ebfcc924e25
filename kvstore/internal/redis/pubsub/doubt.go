package pubsub

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file protects new subscribers from a request that commits late, when no node will send its
// messages any more: see [doubt].

// A SUBSCRIBE to a channel in [doubt] waits briefly for the doubt to end. If the doubt lasts longer,
// the subscription is accepted, and its client is disconnected later. These times only choose between
// the two, so safety does not depend on them.
const (
	// maxHoldBack is how long a SUBSCRIBE waits at most for a [fence] that has just begun. Most fences
	// take less.
	maxHoldBack = time.Second
	// minHoldBack is how long a SUBSCRIBE waits for a [fence] that is older than maxHoldBack, and so
	// is probably stuck on an unavailable partition. That is enough for the fence to ask again, in
	// case the partition has just returned.
	minHoldBack = 2 * maxFencePause
	// holdBackInterval is how often a waiting SUBSCRIBE is woken to check whether it has waited long
	// enough.
	holdBackInterval = 100 * time.Millisecond
)

// doubt records that an abandoned request may still commit, and on which channels it would have
// published. A request is abandoned if its node has died, or has told the client that the outcome is
// unknown. No node sends its messages then.
//
// For example, a node dies while its transaction "SET result 1, PUBLISH done 1" is on its way to the
// primary. A client subscribes to "done", reads no result, and waits. Then the transaction commits.
// The client would wait in vain, because it has missed both the write and the message.
//
// So a doubt lasts until a [fence] has proved that no such commit can follow. Clients that subscribe
// to its channels meanwhile wait for that, or are disconnected when the fence advances. [Broker.mu]
// guards it.
type doubt struct {
	// node is the ID of the node whose requests may still commit. It is empty if they may be of any
	// node.
	node string
	why  reason
	// channels are those on which the requests that may still commit would have published.
	channels prefixes
	// revoked is sent to the primaries, so that they refuse the requests from then on (see
	// [message.Permit]). It is zero if the requests' node has died or restarted. The primaries see that
	// in the cluster map, and then refuse them anyway.
	revoked message.Revocation
	// stopFence cancels the goroutine that runs the [fence] for this doubt, and is nil while none
	// does. fenceBegan is when that goroutine started.
	stopFence  context.CancelFunc
	fenceBegan time.Time
}

// doubts has the [doubt] values that have not ended, at most one for each node and reason.
type doubts map[doubtKey]*doubt

type doubtKey struct {
	node string
	why  reason
}

func (d *doubt) key() doubtKey { return doubtKey{d.node, d.why} }

// isOwn reports whether a [doubt] was caused by a request of this node that has ended with an unknown
// outcome.
func (b *Broker) isOwn(d *doubt) bool { return d.node == b.core.ID && d.why == reasonLoss }

// beginDoubt starts a [doubt]. It disconnects the present subscribers of its channels, and makes new
// ones wait. An earlier doubt with the same node and reason is merged into d, and its [fence] starts
// again, because that does not cover the new request. The caller holds b.mu.
func (b *Broker) beginDoubt(d *doubt) {
	if len(d.channels) == 0 {
		return
	}
	if earlier := b.doubts[d.key()]; earlier != nil {
		earlier.endFence()
		d.channels = d.channels.with(earlier.channels)
		if earlier.revoked.MapVersion > d.revoked.MapVersion {
			d.revoked = earlier.revoked
		}
	}
	b.doubts[d.key()] = d
	b.disconnectFrom(d.channels, d.why, d.node)
	signal(b.wakeMonitor)
}

// adjustFences starts or stops the [fence] of each [doubt]. A fence protects subscribers, so it runs
// only while this node has or recently had some. The exception is the fence for this node's own
// unknown outcomes, which always runs: the node must announce their channels until that fence is
// complete. The caller holds b.mu.
func (b *Broker) adjustFences(m *clusterkit.Map) {
	available := m != nil && b.running.Err() == nil
	for _, d := range b.doubts {
		wanted := available && (b.listener.active || b.isOwn(d))
		switch {
		case wanted && d.stopFence == nil:
			ctx, stop := context.WithCancel(b.running)
			d.stopFence = stop
			d.fenceBegan = time.Now()
			f := newFence(b.core, m, d.revoked)
			b.background.Go(func() {
				f.run(ctx, func(complete bool) { b.reduceDoubt(ctx, d, complete) })
			})
		case !wanted:
			d.endFence()
		}
	}
}

func (d *doubt) endFence() {
	if d.stopFence != nil {
		d.stopFence()
		d.stopFence = nil
	}
}

// reduceDoubt is called whenever the [fence] of a [doubt] has proved for further partitions that no
// abandoned request can commit there any more. One may have committed just before, and no node sends
// its messages. So reduceDoubt disconnects the clients that have subscribed to the doubt's channels
// since it began. complete says that the proof covers all partitions, which ends the doubt.
func (b *Broker) reduceDoubt(ctx context.Context, d *doubt, complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil { // this fence was stopped, or replaced by that of a newer doubt
		return
	}
	b.disconnectFrom(d.channels, d.why, d.node)
	if complete && b.isOwn(d) {
		b.links.markFenced()
	}
	if complete {
		d.endFence()
		delete(b.doubts, d.key())
		b.wakeWaiting()
	}
}

var errInDoubt = api.Errorf(api.CodeUnavailable, "a node has just failed or timed out, and its last messages would be lost: retry")

// holdBack returns an error if a SUBSCRIBE should wait, because one of its channels is in [doubt].
// Accepting it now would be safe, but its client would be disconnected when the doubt ends. The wait
// is short, and counts from the connection's first delayed command. So during a long doubt, a client
// that sends many SUBSCRIBEs waits only once. The caller holds the broker's lock.
func (s *Subscriber) holdBack(kind Kind, names [][]byte) error {
	if len(s.broker.doubts) == 0 {
		s.heldSince = time.Time{}
		return nil
	}
	for _, d := range s.broker.doubts {
		if !slices.ContainsFunc(names, func(name []byte) bool { return d.channels.concern(kind, name) }) {
			continue
		}
		if s.heldSince.IsZero() {
			s.heldSince = time.Now()
		}
		waited := time.Since(s.heldSince)
		fenceIsNew := time.Since(d.fenceBegan) < maxHoldBack
		if waited < minHoldBack || fenceIsNew && waited < maxHoldBack {
			return errInDoubt
		}
	}
	return nil
}
