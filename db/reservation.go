package db

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// reservationTime is how long an update keeps other writes of its key waiting.
const reservationTime = time.Second

// reservations let the updates of a key take turns, in the order of their arrival. Otherwise an
// update from another node would lose every race for a hot key. Safety does not depend on them,
// because each update is a compare-and-set. The zero value is ready for use.
type reservations struct {
	mu sync.Mutex
	// queues has the reservations of each key. The first one is granted.
	queues map[string][]*reservation
}

type reservation struct {
	owner          uint64
	granted, ended chan struct{}
	expiry         *time.Timer
	// turns is the same for a whole queue. On the caller's node, the waiting updates receive from it.
	turns chan turn
}

// newOwner returns a random ID for an update, which is never 0.
func newOwner() uint64 { return rand.Uint64() | 1 }

// acquire waits until the owner has the key. It may have it already.
func (rs *reservations) acquire(ctx context.Context, key string, owner uint64) error {
	err := rs.enqueue(key, owner).await(ctx)
	if err != nil {
		rs.release(key, owner)
	}
	return err
}

func (r *reservation) await(ctx context.Context) error {
	select {
	case <-r.granted:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for other updates of the key: %w", ctx.Err())
	}
}

func (rs *reservations) hasWaiters(key string) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return len(rs.queues[key]) > 1
}

func (rs *reservations) enqueue(key string, owner uint64) *reservation {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	queue := rs.queues[key]
	if len(queue) > 0 && queue[0].owner == owner {
		return queue[0]
	}
	r := &reservation{owner: owner, granted: make(chan struct{}), ended: make(chan struct{})}
	if len(queue) == 0 {
		r.turns = make(chan turn)
		rs.grant(key, r)
	} else {
		r.turns = queue[0].turns
	}
	if rs.queues == nil {
		rs.queues = map[string][]*reservation{}
	}
	rs.queues[key] = append(queue, r)
	return r
}

func (rs *reservations) grant(key string, r *reservation) {
	r.expiry = time.AfterFunc(reservationTime, func() { rs.release(key, r.owner) })
	close(r.granted)
}

// release ends the reservation of an owner, if it has one.
func (rs *reservations) release(key string, owner uint64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	queue := rs.queues[key]
	i := slices.IndexFunc(queue, func(r *reservation) bool { return r.owner == owner })
	if i < 0 {
		return
	}
	if i == 0 {
		queue[0].expiry.Stop()
		close(queue[0].ended)
	}
	queue = slices.Delete(queue, i, i+1)
	if len(queue) == 0 {
		delete(rs.queues, key)
		return
	}
	rs.queues[key] = queue
	if i == 0 {
		rs.grant(key, queue[0])
	}
}

// awaitOwners waits for the updates that have the keys of items now, but not for later ones.
func (rs *reservations) awaitOwners(ctx context.Context, items []appdata.Item) error {
	for _, r := range rs.grantedFor(items) {
		select {
		case <-r.ended:
		case <-ctx.Done():
			return fmt.Errorf("wait for an update of the key: %w", ctx.Err())
		}
	}
	return nil
}

func (rs *reservations) grantedFor(items []appdata.Item) (granted []*reservation) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, item := range items {
		if queue := rs.queues[item.Key]; len(queue) > 0 {
			granted = append(granted, queue[0])
		}
	}
	return granted
}
