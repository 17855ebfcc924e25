package timing

import (
	"sync"
	"time"
)

// Counts has the number of operations with each outcome.
type Counts struct {
	OK int64 `json:"ok"`
	// Failed operations were certainly not executed. They include reads without an
	// answer.
	Failed int64 `json:"failed"`
	// Unknown operations may have been executed, or may still be.
	Unknown int64 `json:"unknown"`
}

// Total returns the number of operations with any outcome.
func (c *Counts) Total() int64 { return c.OK + c.Failed + c.Unknown }

// Add adds the operations of other.
func (c *Counts) Add(other Counts) {
	c.OK += other.OK
	c.Failed += other.Failed
	c.Unknown += other.Unknown
}

// Statistics has the counts and latencies of a group of operations. Latencies has only the requests
// that succeeded.
type Statistics struct {
	Counts
	Latencies Latencies `json:"latencies"`
}

// Merge adds the operations of other.
func (s *Statistics) Merge(other *Statistics) {
	s.Add(other.Counts)
	s.Latencies.Merge(other.Latencies)
}

// shards is the number of parts of a [Recorder]. One histogram for all clients would make them wait
// for its lock, and one for each client would take too much memory.
const shards = 16

// Recorder collects the outcomes and latencies of concurrent clients, interval by interval. The zero
// value is empty.
type Recorder struct {
	shards [shards]struct {
		sync.Mutex
		current Statistics
	}
	// spares are empty between two calls of Cut. Reusing their histograms avoids garbage during a run.
	spares [shards]Statistics
}

// Record adds a request of a client. It is safe for concurrent use.
func (r *Recorder) Record(client int, operations Counts, latency time.Duration) {
	shard := &r.shards[client%shards]
	shard.Lock()
	defer shard.Unlock()
	shard.current.Add(operations)
	if operations.OK > 0 {
		shard.current.Latencies.Record(latency)
	}
}

// Cut ends the current interval, and returns its statistics. Clients may record meanwhile, but only one
// goroutine may cut.
func (r *Recorder) Cut() *Statistics {
	// Merging takes time, so it waits until all shards have begun the next interval.
	for i := range r.shards {
		shard := &r.shards[i]
		shard.Lock()
		shard.current, r.spares[i] = r.spares[i], shard.current
		shard.Unlock()
	}
	interval := new(Statistics)
	for i := range r.spares {
		spare := &r.spares[i]
		interval.Merge(spare)
		spare.Counts = Counts{}
		spare.Latencies.reset()
	}
	return interval
}
