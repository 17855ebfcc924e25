package node

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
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
		found, next, err := r.node.storage.Expiring(r.ID(), from, expireStep)
		if err != nil {
			return
		}
		var keys [][]byte
		clock := r.node.clock.Now()
		for _, e := range found {
			r.nextExpiry.lower(e.Expires) // also if it has expired, because the deletion may fail
			if e.Expires <= clock {
				keys = append(keys, e.Key)
			}
		}
		if r.admit(&command.Request{Writes: true}) == nil {
			_ = r.DeleteExpired(ctx, keys) // after an error, the next search finds them again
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
	by := Request{}.caller(ctx)
	defer by.Task.Close()
	for some := range slices.Chunk(keys, expireBatch) {
		var x execution
		sweep := command.Sweep(some)
		if err := x.begin(r, by, &sweep, time.Now().Add(commitTimeout), false, nil); err != nil {
			return err
		}
		if _, err := x.finish(by); err != nil {
			return err
		}
	}
	return nil
}
