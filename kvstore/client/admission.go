package client

import (
	"context"
	"errors"
	"time"
)

// requestClass selects the [slotPool] of an operation. Each class has its own, so that a burst of scans
// cannot delay the renewal of a lock, for example.
type requestClass int

const (
	_ requestClass = iota // the zero value is for ordinary requests
	// slowRequest is a large request or a verification.
	slowRequest
	// lockRequest takes a lock without waiting, or releases it.
	lockRequest
	lockRenewal
	requestClasses
)

var errNoSlot = errors.New("it waited behind other requests of this client, which the cluster has not completed")

func (t *transport) slotsFor(op *operation) *slotPool {
	if op.large {
		return &t.slots[slowRequest]
	}
	return &t.slots[op.class]
}

// tryAdmit gives the operation a slot, and reports false if none is free.
func (t *transport) tryAdmit(op *operation) bool {
	op.slot = t.slotsFor(op).tryAcquire()
	return op.slot != nil
}

// admit waits until the operation may use HTTP, and reports false if its time ends first. A request that
// waits for a lock needs no slot, because it must be in the node's queue.
func (t *transport) admit(ctx context.Context, op *operation, deadline time.Time) bool {
	if op.slot != nil || op.wait > 0 || t.tryAdmit(op) {
		return true
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	began := time.Now()
	op.slot = t.slotsFor(op).acquire(ctx)
	if time.Since(began) > minWriteTime && !op.hasTimeLeft(ctx) {
		op.releaseSlot() // a write that is cut off would have an unknown outcome
		<-ctx.Done()
	}
	if op.slot == nil && op.cause == nil {
		op.cause = errNoSlot
	}
	return op.slot != nil
}

// releaseSlot returns the operation's slot, if it has one.
func (op *operation) releaseSlot() {
	if op.slot != nil {
		op.slot.release()
		op.slot = nil
	}
}
