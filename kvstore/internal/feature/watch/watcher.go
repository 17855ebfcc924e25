package watch

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// Watcher serves the watches of one node.
type Watcher struct {
	core   *core.Core
	source Source
	open   context.Context
	end    context.CancelFunc
	hub    *hub
	feeds  sync.WaitGroup

	mu sync.Mutex
	// reads has maxReads slots for each primary.
	reads map[string]chan struct{}
}

// New returns the watcher of a node. The caller must close it.
func New(c *core.Core) *Watcher {
	open, end := context.WithCancel(context.Background())
	wr := &Watcher{core: c, open: open, end: end, hub: newHub(), reads: map[string]chan struct{}{}}
	c.Replicas.GroupExpiries(wr.expiryGroup)
	wr.feeds.Go(func() { wr.runFeeds(open) })
	return wr
}

// expiryGroup gives each watched prefix a group of its own.
func (wr *Watcher) expiryGroup(stored string) string {
	_, key, ok := command.SplitKey([]byte(stored))
	if !ok {
		return ""
	}
	prefix, watched := wr.source.Watched(key)
	if !watched {
		return ""
	}
	return stored[:1+len(prefix)]
}

// EndWaits ends all watches, now and in the future. Their clients continue on other nodes.
func (wr *Watcher) EndWaits() { wr.Close() }

// Close ends all watches, now and in the future. It may be called again.
func (wr *Watcher) Close() {
	wr.end()
	wr.feeds.Wait()
}

// recoverAs is deferred, and turns a panic into an error.
func (wr *Watcher) recoverAs(err *error) {
	if value := recover(); value != nil {
		*err = wr.core.Router.Recovered(value)
	}
}
