package pubsub

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The last requests of a dead node commit only when their partitions stop waiting for it, and no node
// sends their messages. A client that has subscribed before would miss them, and its reads would not
// show their writes either. So new subscriptions wait for that moment. If it takes long, they are
// accepted, and their connections are closed when it comes.

const (
	// commitTime is how long a primary may take to commit its entries after the map has allowed that.
	commitTime = 100 * time.Millisecond
	// maxHoldBack is how long new subscriptions wait after the end of a session.
	maxHoldBack = time.Second
)

// doubt lasts while the requests of a dead node may still commit. The zero value is no doubt.
type doubt struct {
	// node is the last one whose session has ended, at the time began.
	node  string
	began time.Time
	// channels are those on which the requests may publish.
	channels prefixes
	// ends is zero while a partition waits for a dead node.
	ends time.Time
}

func (d *doubt) lasts() bool { return !d.began.IsZero() }

// sessionEnded disconnects the subscribers of some channels, and holds new ones back. The caller holds the lock.
func (b *Broker) sessionEnded(node string, channels prefixes) {
	if len(channels) == 0 {
		return
	}
	b.disconnectFrom(channels, reasonNodeDown, node)
	d := &b.listener.doubt
	channels = slices.Concat(d.channels, channels)
	if len(channels) > maxPrefixes {
		channels = anyChannel
	}
	*d = doubt{node: node, began: time.Now(), channels: channels}
	signal(b.wakeMonitor)
}

// checkDoubt ends the doubt when its time has come. The caller holds the lock.
func (b *Broker) checkDoubt(m *clusterkit.Map) {
	d := &b.listener.doubt
	switch now := time.Now(); {
	case !d.lasts():
	case waitsForDeadNode(m):
		d.ends = time.Time{}
	case d.ends.IsZero():
		d.ends = now.Add(commitTime)
	case !now.Before(d.ends):
		b.disconnectFrom(d.channels, reasonNodeDown, d.node)
		*d = doubt{}
	}
}

// holdBack returns an error while new subscriptions should wait.
func (d *doubt) holdBack() error {
	endsSoon := !d.ends.IsZero()
	if endsSoon || d.lasts() && time.Since(d.began) < maxHoldBack {
		return api.Errorf(api.CodeUnavailable, "node %s has just failed, and its last messages would be lost: retry", d.node)
	}
	return nil
}

// waitsForDeadNode reports whether the writes of a partition wait for a copy that is not there.
func waitsForDeadNode(m *clusterkit.Map) bool {
	isAbsent := func(member clusterkit.Member) bool { return !m.Present(member) }
	return slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
		return slices.ContainsFunc(p.InSync, isAbsent)
	})
}
