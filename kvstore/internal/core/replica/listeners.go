package replica

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Listener receives the effects of a committed entry, as soon as reads see them. It runs on every
// replica, under the lock of the log. So it must not block, and must not keep the effects.
type Listener func(partition int, effects []effect.Effect)

// listeners are the functions that code above the core has registered. Commits read them without a
// lock.
type listeners struct {
	adding      sync.Mutex
	onCommit    atomic.Pointer[[]Listener]
	expiryGroup atomic.Pointer[func(key string) string]
}

// OnCommit adds a listener for all later commits. It gets no call for the keys of a snapshot, with
// which a new or outdated replica begins.
func (n *Node) OnCommit(listener Listener) {
	l := &n.listeners
	l.adding.Lock()
	defer l.adding.Unlock()
	all := append(slices.Clone(l.current()), listener)
	l.onCommit.Store(&all)
}

func (l *listeners) current() []Listener {
	if all := l.onCommit.Load(); all != nil {
		return *all
	}
	return nil
}

// NextCommit returns a channel that is closed after the next commit in any partition.
func (n *Node) NextCommit() <-chan struct{} { return n.committed.Next() }

// GroupExpiries sets the function that names the group of a stored key. When many keys expire at
// once, the groups take turns, so that a large one does not delay a small one.
func (n *Node) GroupExpiries(group func(key string) string) { n.listeners.expiryGroup.Store(&group) }
