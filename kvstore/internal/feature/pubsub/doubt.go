package pubsub

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A request is abandoned if its node has died, or has answered UNKNOWN. No node sends its messages, but
// it may still commit. A client that subscribes and reads before that commit misses both the message and
// the write. So the channels are in doubt until a [fence] has proved that no such commit can follow.

// These times only decide whether a subscriber waits for the end of a doubt, or is accepted and closed later.
const (
	// maxHoldBack is how long subscribers wait for a fence that has just begun. Most fences take less.
	maxHoldBack = time.Second
	// minHoldBack is how long they wait for an older one. That lets it notice a partition that has just returned.
	minHoldBack = 2 * maxFencePause
	// holdBackInterval is how often a subscriber that waits looks at the time.
	holdBackInterval = 100 * time.Millisecond
)

// doubt lasts while abandoned requests may still commit. The lock of the broker guards it.
type doubt struct {
	// node has abandoned the requests. It is empty if they may be of any node.
	node string
	why  reason
	// channels are those on which the requests may publish.
	channels prefixes
	// revoked ends the permits of the requests. Those of an ended session need no revocation.
	revoked message.Revocation
	// stopFence is set while a goroutine runs the fence, which has begun at the time fenceBegan.
	stopFence  context.CancelFunc
	fenceBegan time.Time
}

// doubts has the current doubt for each node and reason.
type doubts map[doubtKey]*doubt

type doubtKey struct {
	node string
	why  reason
}

func (d *doubt) key() doubtKey { return doubtKey{d.node, d.why} }

// isOwn reports whether a doubt is about the unknown outcomes of this node.
func (b *Broker) isOwn(d *doubt) bool { return d.node == b.core.ID && d.why == reasonLoss }

// beginDoubt disconnects the subscribers of some channels, and holds new ones back. It replaces an
// earlier doubt of the same kind, and takes its channels over. The caller holds the lock.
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

// adjustFences runs the fences while the node has subscribers. The fence for its own unknown outcomes always
// runs, because the node announces their channels until it has ended. The caller holds the lock.
func (b *Broker) adjustFences(m *clusterkit.Map) {
	available := m != nil && m.Protocol >= protocol.PubSub && b.running.Err() == nil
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

// reduceDoubt is called when more partitions have passed the fence. They may have committed an abandoned
// request meanwhile, so it disconnects the subscribers that were accepted during the doubt.
func (b *Broker) reduceDoubt(ctx context.Context, d *doubt, complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil { // another fence has taken over
		return
	}
	b.disconnectFrom(d.channels, d.why, d.node)
	if b.isOwn(d) {
		b.links.markFenced(complete)
	}
	if complete {
		d.endFence()
		delete(b.doubts, d.key())
		b.wakeWaiting()
	}
}

var errInDoubt = api.Errorf(api.CodeUnavailable, "a node has just failed or timed out, and its last messages would be lost: retry")

// holdBack returns an error while new subscriptions should wait for the end of a doubt. A subscriber waits
// only once for a long doubt, however many commands it sends. The caller holds the lock.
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
