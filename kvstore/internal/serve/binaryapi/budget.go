package binaryapi

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

const (
	// taskBytes is the memory of a request beside its data.
	taskBytes = 16 << 10
	// noPartition has the budget for requests without a key.
	noPartition = -1
	// largePartition has the budget for large requests and their steps, so that they leave room for the
	// other requests of their partitions.
	largePartition = -2
)

// budget does admission control. It divides the memory for the requests of all connections among the
// partitions. One may take as much as is left for the others, so stalled partitions never use all.
//
// Invariant: total is the sum of used, and at most the limit plus one large request.
type budget struct {
	limit int

	mu    sync.Mutex
	used  map[int]int
	total int
}

// stepHeaderBytes is how much of a transaction's step stands for its key. That spreads the steps over the
// partitions without hashing their values.
const stepHeaderBytes = 32

// costOf returns the partition whose budget a request uses, and how many bytes it counts.
//
// A write is copied several times on its way to the disk. A node with little memory has no reserve for
// those copies, so there the data count up to four times.
func (b *budget) costOf(r *binaryconn.Incoming, router *route.Router) (part, size int) {
	if r.Size > limits.Small.Arguments {
		return largePartition, taskBytes + r.Size // the router admits only a few at a time
	}
	part = noPartition
	if len(r.Commands) > 0 && len(r.Commands[0]) > 1 {
		key := r.Commands[0][1]
		if txn.IsStep(r.Request) {
			key = key[:min(len(key), stepHeaderBytes)]
		}
		part, _ = router.Partition(key) // the router reports the error when it runs the request
	}
	return part, taskBytes + r.Size*(memory.MaxBuffers/b.limit)
}

// take admits a request if its partition has enough memory left, and reports whether it has.
func (b *budget) take(part, size int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isOnlyLarge := part == largePartition && b.used[part] == 0
	if b.used[part]+size > b.limit-b.total && !isOnlyLarge {
		return false
	}
	if b.used == nil {
		b.used = map[int]int{}
	}
	b.used[part] += size
	b.total += size
	return true
}

// give returns the memory of a request that take has admitted.
func (b *budget) give(part, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used[part] -= size
	b.total -= size
}
