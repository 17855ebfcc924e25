package target

import (
	"sync/atomic"
	"time"
)

// shunned is how long a node is skipped after a request to it has failed.
const shunned = 500 * time.Millisecond

// rotation chooses nodes in turn, by their index. It is safe for concurrent use.
type rotation struct {
	turn atomic.Uint64
	// back has the time at which each node may be used again, in nanoseconds of Unix time.
	back []atomic.Int64
}

func newRotation(nodes int) *rotation { return &rotation{back: make([]atomic.Int64, nodes)} }

// next returns the next node that has not failed recently. If all have failed,
// it returns the next one.
func (r *rotation) next() int {
	first := int(r.turn.Add(1) % uint64(len(r.back)))
	now := time.Now().UnixNano()
	for i := range r.back {
		if node := (first + i) % len(r.back); r.back[node].Load() <= now {
			return node
		}
	}
	return first
}

// shun records that a request to a node has failed.
func (r *rotation) shun(node int) { r.back[node].Store(time.Now().Add(shunned).UnixNano()) }
