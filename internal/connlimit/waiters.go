package connlimit

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// maxWaiters limits the memory that waiters use.
const maxWaiters = 20_000

// MaxWaiters returns how many [Waiters] a node can have besides the connections of its ports: three
// eighths of the process's file descriptors, and at most 20,000.
func MaxWaiters() int { return int(min(Descriptors()/8*3, maxWaiters)) }

// Waiters counts the clients of a node that wait for a long time, such as for a lock. Their
// connections do not count towards the limits of their ports meanwhile. So they leave all room to
// probes, to other nodes, and to the clients for which they wait. The zero value has no waiters.
type Waiters struct{ count atomic.Int64 }

// Begin adds a waiter, unless there are limit of them already. conn is its connection, or nil. The
// caller calls end when the wait is over.
func (w *Waiters) Begin(conn *Conn, limit int) (end func(), ok bool) {
	if w.count.Add(1) > int64(limit) {
		w.count.Add(-1)
		return nil, false
	}
	if conn != nil {
		conn.limit.waiting.Add(1)
	}
	return func() {
		if conn != nil {
			conn.limit.waiting.Add(-1)
		}
		w.count.Add(-1)
	}, true
}

// Jitter returns a random pause for a waiter that must join its queue again. A failover makes all
// waiters do that at the same moment, which would keep the node from renewing its lease. With these
// pauses, about 5,000 join in a second. A node with ten waiters pauses for at most 2 ms.
func (w *Waiters) Jitter() time.Duration {
	const perWaiter = 200 * time.Microsecond
	return rand.N(time.Duration(w.count.Load())*perWaiter + 1)
}

// Counted returns the counted connection of an HTTP request with this context. It returns nil without
// [Limit.ConnContext] and [Limit.ConnState].
func Counted(ctx context.Context) *Conn {
	from, found := ctx.Value(connKey{}).(origin)
	if !found {
		return nil
	}
	from.limit.mu.Lock()
	defer from.limit.mu.Unlock()
	return from.limit.conns[from.conn]
}
