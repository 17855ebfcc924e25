package admission

import (
	"context"
	"time"
)

// Client is the request or connection that has a reservation. The controller calls its methods from any
// goroutine, while it holds its lock. So they must not block.
type Client interface {
	// Wake ends the current [Sleep].
	Wake()
	// Evict makes the current transfer fail, after which the client releases its reservation. It may be called
	// again until then.
	Evict()
}

// Sleep waits for [Client.Wake], and returns several times a second without it. It returns false to give up.
type Sleep func() bool

// Reservation is all that one request or connection holds of its node's [Controller]. It is not safe for
// concurrent use, and must not be copied after its first use.
type Reservation struct {
	controller *Controller
	client     Client
	// buffers is nil unless the reservation belongs to a connection.
	buffers *Buffers
	// home is the lane of the pool in which its requests begin.
	home *lane

	input, replies Claim
	slot           *Slot
	hasTurn        bool
	// transferring is set between BeginTransfer and EndTransfer.
	transferring bool
	// buffered is the size of the connection's buffers.
	buffered int
	// pooled is its memory in the pool. That changes under the lock of the controller, and only during a
	// call of the reservation's methods. So these can read it without the lock.
	pooled int

	// The lock of the controller guards the other fields.

	meter meter
	// lane has the pooled memory. queue is the lane in which the reservation waits to grow to wanted.
	lane, queue *lane
	wanted      int
	// ticket is its position in the order of arrival in the pool.
	ticket uint64
	// isSlow is set once the request belongs in the slow lane, and evicted once the pool has evicted it.
	isSlow, evicted bool
	// canReject is set while an eviction would only reject the request, with an error that asks for a retry.
	canReject bool
	// counted is its part of the buffers. It equals buffered, until an eviction sets dropped.
	counted int
	dropped bool
}

// ForRequest returns an empty reservation for one HTTP request. forwarded is set if another node may have sent it.
func (c *Controller) ForRequest(client Client, forwarded bool) Reservation {
	r := c.ForConnection(client, nil)
	r.canReject = true
	if forwarded {
		r.home = c.pool.forwarded
	}
	return r
}

// ForConnection returns an empty reservation for a connection, which counts towards some buffers.
func (c *Controller) ForConnection(client Client, buffers *Buffers) Reservation {
	return Reservation{
		controller: c,
		client:     client,
		buffers:    buffers,
		home:       c.pool.fast,
		input:      c.Input.NewClaim(),
		replies:    c.Replies.NewClaim(),
	}
}

// Pooled returns how many bytes the reservation holds of the pool.
func (r *Reservation) Pooled() int { return r.pooled }

// Step 1: grow the input.

// firstInput is the size up to which input gets all its memory at once.
const firstInput = 64 << 10

// NextInput returns the size to which the full buffer for a value should grow, after some bytes of its request
// have arrived. That is at most four times as much, so announcing a length reserves little. The sizes are a
// quarter, a sixteenth and so on of the total, so the copies add up to at most a third of it.
func NextInput(arrived, total int) int {
	const growth = 4
	size := total
	for size > firstInput && size/growth > arrived {
		size /= growth
	}
	return size
}

// TryInput sets the memory for the input of small requests, and reports whether the quota has allowed that.
func (r *Reservation) TryInput(bytes int) bool { return r.input.TrySet(bytes) }

// TryReadAhead is like [Reservation.TryInput], for input that only saves time.
func (r *Reservation) TryReadAhead(bytes int) bool { return r.input.TrySetOptional(bytes) }

// AwaitInput waits until the reservation has some bytes of the pool, for input that is large or exceeds the
// quota. They replace those of TryInput. It returns false if sleep does.
func (r *Reservation) AwaitInput(bytes int, sleep Sleep) bool {
	admitted := r.awaitPool(bytes, sleep)
	if admitted {
		r.input.Release()
	}
	return admitted
}

// Step 2: execute.

// Replies returns the claim that counts what small requests read, and their responses.
func (r *Reservation) Replies() *Claim { return &r.replies }

// HoldSlot takes over a slot of the write window, which may be nil. The reservation leaves it before it waits.
// A nil reservation does nothing.
func (r *Reservation) HoldSlot(slot *Slot) {
	if r != nil && slot != nil {
		r.slot = slot
	}
}

// LeaveWindow frees that slot.
func (r *Reservation) LeaveWindow() {
	r.slot.Leave()
	r.slot = nil
}

// AwaitLarge waits until the reservation has some bytes of the pool, for a request and its expected response.
// The request has arrived, so it no longer matters how slowly. It returns false if sleep does.
func (r *Reservation) AwaitLarge(bytes int, sleep Sleep) bool {
	r.controller.mu.Lock()
	r.forgetPace()
	r.controller.mu.Unlock()
	return r.awaitPool(bytes, sleep)
}

// HasTurn reports whether the reservation holds a turn.
func (r *Reservation) HasTurn() bool { return r.hasTurn }

// TryTurn takes a turn if one is free, and reports whether the reservation has one.
func (r *Reservation) TryTurn() bool {
	r.hasTurn = r.hasTurn || r.controller.turns.tryAcquire()
	return r.hasTurn
}

// AwaitTurn waits for a turn. It returns [ErrNoRoom] if the context or the timeout ends first.
func (r *Reservation) AwaitTurn(ctx context.Context, timeout time.Duration) error {
	if r.TryTurn() {
		return nil
	}
	r.LeaveWindow()
	err := r.controller.turns.Acquire(ctx, timeout)
	r.hasTurn = err == nil
	return err
}

// endExecution frees all that comes after the pool in the order of acquisition.
func (r *Reservation) endExecution() {
	r.LeaveWindow()
	if r.hasTurn {
		r.controller.turns.Release()
		r.hasTurn = false
	}
}

// Step 3: hold the response.

// HoldResponse exchanges what the request holds for some bytes of the pool. It does not wait, because the
// response is in memory already.
func (r *Reservation) HoldResponse(bytes int) {
	if bytes == 0 {
		r.ReleasePool()
		return
	}
	r.endExecution()
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	r.canReject = false
	r.controller.pool.hold(r, bytes, time.Now())
}

// Step 4: release.

// Release frees all that the reservation holds. It can be used again.
func (r *Reservation) Release() {
	r.ReleasePool()
	r.input.Release()
	r.replies.Release()
	r.SetBuffered(0)
}

// ReleasePool frees the memory in the pool, the turn and the slot.
func (r *Reservation) ReleasePool() {
	r.endExecution()
	if r.pooled > 0 {
		r.controller.mu.Lock()
		defer r.controller.mu.Unlock()
		r.controller.pool.release(r, time.Now())
	}
}

// awaitPool changes the memory in the pool, and waits if that has no room.
func (r *Reservation) awaitPool(bytes int, sleep Sleep) bool {
	if bytes == r.pooled {
		return true
	}
	admitted := r.request(bytes)
	for !admitted {
		r.endExecution()
		if !sleep() {
			return r.giveUp()
		}
		admitted = r.poll()
	}
	return true
}

func (r *Reservation) request(bytes int) (admitted bool) {
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	p := &r.controller.pool
	if bytes < r.pooled {
		r.place(r.lane, bytes, r.isOverdrawn())
		p.dispatch(time.Now())
	} else {
		p.request(r, bytes, time.Now())
	}
	return r.queue == nil
}

func (r *Reservation) poll() (admitted bool) {
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	if r.queue != nil {
		r.controller.pool.check(r.queue, time.Now())
	}
	return r.queue == nil
}

// giveUp leaves the queue, unless the reservation has been admitted meanwhile.
func (r *Reservation) giveUp() (admitted bool) {
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	if r.queue == nil {
		return true
	}
	r.queue.dequeue(r)
	r.controller.pool.dispatch(time.Now())
	return false
}

// forgetPace lets the client begin again as a fast one. The caller holds the lock of the controller.
func (r *Reservation) forgetPace() {
	r.meter = meter{}
	r.isSlow = false
	r.evicted = false
}
