package node

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// Latch keeps all requests for a key waiting on this node.
func (n *Node) Latch(part uint32, key string) (release func()) {
	r := n.replica(part)
	held, _ := r.latches.acquire(Request{}.caller(context.Background()), time.Now().Add(time.Minute), [][]byte{[]byte(key)}, nil)
	return sync.OnceFunc(func() { r.latches.release(held) })
}

// Records returns the number of committed values in a key space.
func (n *Node) Records(part uint32, space byte) (count int) {
	_ = n.replica(part).eachCommitted(space, func(_, value []byte, _ partition.Position) error {
		count += min(1, len(value))
		return nil
	})
	return count
}

func (n *Node) StuckTransactions() float64 { return n.stuckTransactions() }
