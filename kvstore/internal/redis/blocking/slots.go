package blocking

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// slotsPerPartition is how many requests for one partition [slots] allows in flight at a time.
const slotsPerPartition = 256

var errNoSlot = api.Errorf(api.CodeUnavailable, "too many blocking commands wait for this partition, and this one was not executed: retry")

// slots is a semaphore for each partition, which limits the requests that this node's waiters have in
// flight. One XADD or one failover can wake thousands of waiters. Without a limit, their requests
// would use up the memory that the primary has for the requests of all clients. The zero value has all
// slots free.
type slots struct {
	mu sync.Mutex
	// byPartition has a channel with one element for each request under way.
	byPartition map[int]chan struct{}
}

// take waits for a free slot of a partition, for at most [requestTime]. The caller calls release when
// its request has ended.
func (s *slots) take(partition int) (release func(), err error) {
	taken := s.of(partition)
	release = func() { <-taken }
	select {
	case taken <- struct{}{}: // usually a slot is free, and no timer is needed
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

// execute returns the reply to the last command of a request of any size. It first waits until the limit
// of [slots] allows another request for the partition of key, which is one of the request's keys.
func (w *waiter) execute(key []byte, request message.Request) (message.Reply, error) {
	s := w.service
	release, err := s.takeSlot(&s.commandSlots, key)
	if err != nil {
		return message.Reply{}, err
	}
	defer release()
	reply, err := s.executeSmall(s.running, request)
	if command.Outgrown(err) {
		return s.executeLarge(w.connected, request)
	}
	return reply, err
}
