package lock

import (
	"context"
	"sync"
	"time"
)

// rejoinTime is how long a new primary gives no turns, so that the waiters of its predecessor
// can present their tickets first.
const rejoinTime = 500 * time.Millisecond

// openings are the times from which this node gives turns, by partition.
//
// Invariant: the time does not change within an epoch.
type openings struct {
	mu          sync.Mutex
	byPartition map[uint32]opening
	// changed is the time of the last change of any role. next is closed at the next one.
	changed time.Time
	next    <-chan struct{}
}

type opening struct {
	epoch uint64
	at    time.Time
}

// follow records the changes of roles until the context ends.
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

// of returns the time for a partition that this node serves. Its epoch has begun at the last change
// of a role, or before.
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
