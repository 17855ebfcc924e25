package replica

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Listener receives the effects of a committed log entry, which are its writes, as soon as reads
// see them. It runs under the lock of the log, so it must not block. It must not keep the effects,
// because their memory is reused.
//
// The keys are stored keys, whose first byte names a database or a key space of the store's own.
// [command.SplitKey] returns the database and the client's key, or false for the store's own keys.
type Listener func(partition int, effects []effect.Effect)

// listeners are the functions that features have registered with the node. They are behind atomic
// pointers, so that commits and requests read them without a lock.
type listeners struct {
	adding      sync.Mutex
	onCommit    atomic.Pointer[[]Listener]
	onRequest   atomic.Pointer[func(*command.Plan)]
	expiryClass atomic.Pointer[func(key string) string]
}

// OnCommit adds a listener for the commits of this node's replicas, primary or not. It suits waking
// work that then reads the keys. It does not suit counting, because the calls are not exact:
//
//   - After a restart, the last entries of the log may be committed again.
//   - There is no call for the keys of a snapshot, with which a new or outdated replica begins.
//
// To see each change once, read the log from a position with [engine.Replica.After], as watches do.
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

func (l *listeners) announceCommit(partition int, effects []effect.Effect) {
	for _, listener := range l.current() {
		listener(partition, effects)
	}
}

// OnRequest sets the function that sees the plan of each request that this node executes as a primary or
// serves from its replicas, for example to find hot keys. That includes the steps of transactions, and
// requests of the store itself, such as the deletion of expired values. The function must not block or
// keep the plan.
func (n *Node) OnRequest(observe func(*command.Plan)) { n.listeners.onRequest.Store(&observe) }

func (l *listeners) announceRequest(plan *command.Plan) {
	if observe := l.onRequest.Load(); observe != nil {
		(*observe)(plan)
	}
}

// NextCommit returns a channel that is closed after the next commit in any partition.
func (n *Node) NextCommit() <-chan struct{} { return n.committed.Next() }

// ClassifyExpiries sets the function that sorts stored keys into classes, by returning the same
// name for related keys. When more keys expire than can be deleted at once, each class gets an
// equal share of the deletions. For example, each watched prefix is a class, so a million expired
// cache entries do not delay its events. Without a function, all keys are in one class.
func (n *Node) ClassifyExpiries(class func(key string) string) { n.listeners.expiryClass.Store(&class) }
