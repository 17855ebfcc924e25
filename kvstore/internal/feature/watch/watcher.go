// Package watch reports the changes of the keys with a prefix. It reads them from the logs of
// the primaries, so any node can continue a watch from its cursor.
//
// The watches of a node share one feed from each primary, which carries the changes for all
// their prefixes. The hub passes each change to the watches that it matches. A watch reads the
// log by itself only while it is behind the feed: after an old cursor, or with a slow client.
package watch

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
)

// Watcher serves the watches and tails of one node, and answers the other nodes for the partitions
// that this node leads. Its methods may be called concurrently.
//
// Invariant: it has at most one feed and maxReads other calls under way to each primary, however
// many watches there are.
type Watcher struct {
	core *core.Core
	hub  *hub
	// source has what the feeds of all nodes ask this node for.
	source  source
	encoder encoder

	// running ends with Close.
	running context.Context
	stop    context.CancelFunc
	feeds   sync.WaitGroup

	// readSlots has maxReads slots for each primary.
	readSlots admission.Semaphores[string]
}

// New returns the watcher of a node. The caller must close it.
func New(c *core.Core) *Watcher {
	wr := &Watcher{core: c, hub: newHub()}
	wr.readSlots.Slots = maxReads
	wr.running, wr.stop = context.WithCancel(context.Background())
	c.Replicas.ClassifyExpiries(wr.expiryClass)
	wr.feeds.Go(func() { wr.runFeeds(wr.running) })
	return wr
}

// expiryClass gives each watched prefix a class of its own.
func (wr *Watcher) expiryClass(stored string) string {
	_, key, ok := command.SplitKey([]byte(stored))
	if !ok {
		return ""
	}
	prefix, watched := wr.source.longestWatched(key)
	if !watched {
		return ""
	}
	return stored[:1+len(prefix)]
}

// EndWaits ends all watches, now and in the future. Their clients continue on other nodes.
func (wr *Watcher) EndWaits() { wr.Close() }

// Close ends all watches, now and in the future. It may be called again.
func (wr *Watcher) Close() {
	wr.stop()
	wr.feeds.Wait()
}

// recoverAs is deferred, and turns a panic into an error.
func (wr *Watcher) recoverAs(err *error) {
	if value := recover(); value != nil {
		*err = wr.core.Router.Recovered(value)
	}
}
