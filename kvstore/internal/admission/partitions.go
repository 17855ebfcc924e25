package admission

import "sync"

// Partitions divides the memory for the running requests of all binary connections among the partitions. One
// may take as much as is left for the others, so stalled partitions never use all.
//
// Invariant: total is the sum of used, and at most the limit plus one large request.
type Partitions struct {
	limit int

	mu    sync.Mutex
	used  map[int]int
	total int
}

// These stand for a partition in the methods of [Partitions].
const (
	// NoPartition has the requests without a key.
	NoPartition = -1
	// LargePartition has large requests and their steps, so that they leave room for the other requests of
	// their partitions.
	LargePartition = -2
)

// Limit returns the memory for all partitions together, in bytes.
func (p *Partitions) Limit() int { return p.limit }

// Take admits a request if its partition has enough memory left, and reports whether it has.
func (p *Partitions) Take(part, size int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	isOnlyLarge := part == LargePartition && p.used[part] == 0
	if p.used[part]+size > p.limit-p.total && !isOnlyLarge {
		return false
	}
	if p.used == nil {
		p.used = map[int]int{}
	}
	p.used[part] += size
	p.total += size
	return true
}

// Give returns the memory of a request that Take has admitted.
func (p *Partitions) Give(part, size int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used[part] -= size
	p.total -= size
}
