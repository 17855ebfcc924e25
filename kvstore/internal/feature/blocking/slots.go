package blocking

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// slotsPerPartition is how many requests the waiters of a node have under way for one partition.
const slotsPerPartition = 256

var errNoSlot = api.Errorf(api.CodeUnavailable, "too many blocking commands wait for this partition, and this one was not executed: retry")

// slots limits the requests of waiters. One XADD or one failover can wake thousands of them. Their
// requests would then use up the memory that the primary has for the requests of all clients. The zero
// value has all slots free.
type slots struct {
	mu sync.Mutex
	// byPartition has a channel with one element for each request under way.
	byPartition map[int]chan struct{}
}

// take waits for a free slot, at most for the time of a request. The caller calls release when its
// request has ended.
func (s *slots) take(partition int) (release func(), err error) {
	taken := s.of(partition)
	release = func() { <-taken }
	select {
	case taken <- struct{}{}: // usually there is one, and no timer is needed
		return release, nil
	default:
	}
	select {
	case taken <- struct{}{}:
		return release, nil
	case <-time.After(requestTime):
		return nil, errNoSlot
	}
}

func (s *slots) of(partition int) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byPartition == nil {
		s.byPartition = map[int]chan struct{}{}
	}
	if s.byPartition[partition] == nil {
		s.byPartition[partition] = make(chan struct{}, slotsPerPartition)
	}
	return s.byPartition[partition]
}

// takeSlot is like [slots.take] for the partition of a key.
func (s *Service) takeSlot(from *slots, key []byte) (release func(), err error) {
	partition, err := s.core.Router.Partition(key)
	if err != nil {
		return nil, err
	}
	return from.take(partition)
}

// execute is like [Service.execute], in a slot. key is one of the request's keys.
func (w *waiter) execute(key []byte, request message.Request) (message.Reply, error) {
	s := w.service
	release, err := s.takeSlot(&s.commandSlots, key)
	if err != nil {
		return message.Reply{}, err
	}
	defer release()
	return s.execute(s.running, request)
}
