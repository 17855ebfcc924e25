package node

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
)

// A value that has expired counts as absent, but it takes space until it is deleted. Reading
// it deletes it. The primary also looks for values that nobody reads.

const (
	// expireEvery is the minimum time between two searches of a partition.
	expireEvery = time.Minute
	// expireStep is how many keys are searched at once, and expirePause the time between two
	// steps. So a search looks at no more than 80,000 keys per second.
	expireStep  = 4096
	expirePause = 50 * time.Millisecond
	// expireBatch is the maximum number of deletions in one log entry.
	expireBatch = 256
)

// deleteExpired is the goroutine that deletes expired values until the context ends.
func (n *Node) deleteExpired(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(n.expireEvery):
		}
		if m := n.cluster.Map(); m != nil {
			for i := range m.Partitions {
				if r := n.replica(uint32(i)); r != nil && r.Serving() != 0 && r.mayHaveExpired() {
					r.deleteExpired(ctx)
				}
			}
		}
	}
}

// mayHaveExpired reports whether the storage may contain an expired value.
func (r *replica) mayHaveExpired() bool {
	r.nextExpiry.mu.Lock()
	defer r.nextExpiry.mu.Unlock()
	return r.nextExpiry.at <= r.node.clock.Now()
}

// nextExpiry is a time before which no value in the storage expires. It is 0 if that is
// unknown, as after a start.
type nextExpiry struct {
	mu sync.Mutex
	// at is valid at all times. seen is the earliest expiry since the last search began.
	at, seen uint64
}

// lower records that the storage contains a value with this expiry, or with an unknown one
// if it is 0. The value must be stored before the call, so that a later search finds it.
func (e *nextExpiry) lower(expires uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.at, e.seen = min(e.at, expires), min(e.seen, expires)
}

// search begins a search of all values. The caller calls complete after the last one.
func (e *nextExpiry) search() (complete func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.seen = math.MaxUint64
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.at = e.seen
	}
}

// deleteExpired searches the partition once.
func (r *replica) deleteExpired(ctx context.Context) {
	complete := r.nextExpiry.search()
	for from := []byte{}; from != nil; {
		at := loaded{overlay: &r.overlay, pruned: r.overlay.pruned(), items: make(map[string]command.Item)}
		found, next, err := r.node.storage.Expiring(r.ID(), from, expireStep)
		if err != nil {
			return
		}
		var keys [][]byte
		clock := r.node.clock.Now()
		for _, e := range found {
			r.nextExpiry.lower(e.Expires) // also if it has expired, because the deletion may fail
			if e.Expires <= clock {
				at.items[string(e.Key)] = command.Item{Found: true, Expires: e.Expires}
				keys = append(keys, e.Key)
			}
		}
		for some := range slices.Chunk(keys, expireBatch) {
			if r.node.CheckRoom(r.ID(), engine.ForDeletions) != nil || r.node.applier.overloaded() {
				break
			}
			if err := r.expire(ctx, some, &at); err != nil && !errors.Is(err, command.ErrRetry) {
				break // the next search finds them again
			}
		}
		from = next
		select {
		case <-ctx.Done():
			return
		case <-time.After(expirePause):
		}
	}
	complete()
}

// DeleteExpired implements [scan.Replica].
func (r *replica) DeleteExpired(ctx context.Context, keys [][]byte) error {
	for len(keys) > 0 {
		if ctx.Err() != nil {
			return api.Errorf(api.CodeUnavailable, "partition-%d: expired keys were not deleted in time", r.ID())
		}
		some := keys[:min(len(keys), expireBatch)]
		at := loaded{overlay: &r.overlay, pruned: r.overlay.pruned(), items: make(map[string]command.Item)}
		for _, key := range some {
			item, err := r.committed(key, true)
			if err != nil {
				return err
			}
			at.items[string(key)] = command.Item{Found: item.Found, Expires: item.Expires}
		}
		if err := r.expire(ctx, some, &at); err == nil {
			keys = keys[len(some):]
		} else if !errors.Is(err, command.ErrRetry) {
			return err
		}
	}
	return nil
}

// expire deletes those keys that have expired, and waits for the commit. The error matches
// command.ErrRetry if at is outdated.
func (r *replica) expire(ctx context.Context, keys [][]byte, at *loaded) error {
	var o engine.Outbox
	x, err := r.append(&o, nil, func(clock uint64) (execute.Execution, error) { return r.pending.Expire(keys, clock, at) })
	r.node.Flush(&o)
	if err != nil || x.done == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout) // other partitions wait for a search
	defer cancel()
	return r.await(ctx, x)
}
