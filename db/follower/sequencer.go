package follower

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Sequencer orders the writes of the partitions that a node leads. The zero value is ready for use.
type Sequencer struct {
	// counter can begin at 0, because no epoch outlasts a process.
	counter atomic.Uint64

	mu sync.Mutex
	// locks has a readers-writer lock for each partition, whose waits a context can end.
	locks map[int]*semaphore.Weighted
}

// exclusive is the weight that takes a whole lock.
const exclusive = math.MaxInt64

// Next returns a version above all that this node has assigned in the epoch.
func (s *Sequencer) Next(epoch uint64) appdata.Version {
	return appdata.Version{Epoch: epoch, Counter: s.counter.Add(1)}
}

// Reserve returns the first of count consecutive versions that no write gets.
func (s *Sequencer) Reserve(epoch, count uint64) appdata.Version {
	return appdata.Version{Epoch: epoch, Counter: s.counter.Add(count) - count + 1}
}

// BeginWrite waits until no repair of the partition runs. Writes do not wait for each other.
func (s *Sequencer) BeginWrite(ctx context.Context, partition int) (end func(), err error) {
	return s.acquire(ctx, partition, 1)
}

// BeginRepair waits for the writes in flight, and holds back new ones until end is called. A repair
// would otherwise mistake such a write for a difference between the replicas, or overwrite it.
func (s *Sequencer) BeginRepair(ctx context.Context, partition int) (end func(), err error) {
	return s.acquire(ctx, partition, exclusive)
}

func (s *Sequencer) acquire(ctx context.Context, partition int, weight int64) (release func(), err error) {
	lock := s.lock(partition)
	if err := lock.Acquire(ctx, weight); err != nil {
		return nil, fmt.Errorf("wait for another write or repair: %w", err)
	}
	return func() { lock.Release(weight) }, nil
}

func (s *Sequencer) lock(partition int) *semaphore.Weighted {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.locks == nil {
		s.locks = map[int]*semaphore.Weighted{}
	}
	if s.locks[partition] == nil {
		s.locks[partition] = semaphore.NewWeighted(exclusive)
	}
	return s.locks[partition]
}
