package lock

import (
	"context"
	"sync"
	"time"
)

// rejoinTime is how long a new primary lets no client take a lock. Queues are only in memory, so its
// own are empty at first. In this time, the waiters of the previous primary join them again with their
// tickets, so that no later client overtakes them.
const rejoinTime = 500 * time.Millisecond

// openings records, for each partition that this node leads, from when it lets clients take locks.
// That is [rejoinTime] after it has become the primary. For example, if it takes a partition over at
// 12:00:00.0, no lock in that partition is granted before 12:00:00.5.
//
// Invariant: a partition's time does not change within an epoch.
type openings struct {
	mu          sync.Mutex
	byPartition map[uint32]opening
	// changed is when this node last saw a role change, in any partition. next is closed at the next
	// such change.
	changed time.Time
	next    <-chan struct{}
}

type opening struct {
	epoch uint64
	at    time.Time
}

// follow records the time of each change of a partition's roles, until the context ends. changes
// returns a channel that is closed at the next one.
func (o *openings) follow(ctx context.Context, changes func() <-chan struct{}) {
	for ctx.Err() == nil {
		next := changes()
		o.mu.Lock()
		o.changed = time.Now()
		o.next = next
		o.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

// of returns the time from which clients may take locks in a partition that this node leads in this
// epoch. The node does not record when each epoch began. It uses the last change of any role instead,
// which is never earlier. So the pause may end later than necessary, but never too soon.
func (o *openings) of(partition uint32, epoch uint64) time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byPartition[partition].epoch != epoch {
		began := o.changed
		select {
		case <-o.next: // follow has not recorded this change yet
			began = time.Now()
		default:
		}
		o.byPartition[partition] = opening{epoch: epoch, at: began.Add(rejoinTime)}
	}
	return o.byPartition[partition].at
}
