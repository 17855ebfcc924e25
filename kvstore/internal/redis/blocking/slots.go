package blocking

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// slotsPerPartition is how many requests for one partition [slots] allows in flight at a time.
const slotsPerPartition = 256

var errNoSlot = api.Errorf(api.CodeUnavailable, "too many blocking commands wait for this partition, and this one was not executed: retry")

// slots is a semaphore for each partition, which limits the requests that this node's waiters have in
// flight. One XADD or one failover can wake thousands of waiters. Without a limit, their requests
// would use up the memory that the primary has for the requests of all clients.
type slots = admission.Semaphores[int]

// takeSlot waits for a free slot of a key's partition, for at most [requestTime]. The caller calls release
// when its request has ended.
func (s *Service) takeSlot(from *slots, key []byte) (release func(), err error) {
	partition, err := s.core.Router.Partition(key)
	if err != nil {
		return nil, err
	}
	semaphore := from.Of(partition)
	if semaphore.Acquire(context.Background(), requestTime) != nil {
		return nil, errNoSlot
	}
	return semaphore.Release, nil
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
