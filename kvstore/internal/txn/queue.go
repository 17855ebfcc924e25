package txn

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// ErrOtherEpoch is returned for a step that only the primary of another epoch may execute, for
// example because this node has been replaced and does not know it yet. Nothing was executed.
var ErrOtherEpoch = errors.New("the step belongs to another primary")

// Waiter is a request or a step that asks [Table.Enter] whether it may be evaluated, and may have
// to wait for its keys. The caller sets the exported fields.
type Waiter struct {
	Plan *command.Plan
	// Step is the step of a transaction that Plan belongs to. It is nil for other work, such as a
	// GET.
	Step *Step
	// Wake is called when [Table.Enter] may succeed. It must not block, or use the table.
	Wake func()

	// queued is set exactly while the waiter is in the queue of each of its keys.
	queued bool
	// behindLarge is set if the last [Table.Enter] has found a key that a large request has locked.
	behindLarge bool
	// until is the value of [Table.ticks] at which a [Hold] stops waiting.
	until uint64
}

// BehindLarge reports whether the waiter waits for a key that a large request has locked.
func (w *Waiter) BehindLarge() bool { return w.behindLarge }

// Free reports whether no key of the partition is locked or reserved. Work that is not a [Step] may
// then skip [Table.Enter] and its mutex. The caller must hold the latches of its keys, which keeps
// transactions from locking them after the check.
func (t *Table) Free() bool { return !t.contended.Load() }

// Enter reports whether the waiter may be evaluated now, or must wait, usually because a
// transaction has locked one of its keys. The caller holds the latches of these keys.
//
// After false without an error, the caller releases the latches, waits for [Waiter.Wake], and tries
// again. The waiter keeps its place in the queue of each key until Enter succeeds or the caller
// calls [Table.Leave]. The error is [ErrBusy] or [ErrOtherEpoch].
//
// A successful Enter also begins the pause of a [Pause], and makes the reservations of a [Reserve].
// Any other waiter ends the reservations that its client has in this partition.
func (t *Table) Enter(w *Waiter) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kind, owner := w.describe()
	if err := t.check(kind, w.Step); err != nil {
		return false, err
	}
	if t.waitsForPause(w, kind, owner) {
		t.addEventWaiter(w)
		return false, nil
	}
	if t.blocked(w, kind, owner) {
		if kind == TryLock || kind == Decide && w.Step.failsIfBusy {
			return false, w.errBusy()
		}
		t.enqueue(w)
		return false, nil
	}
	t.leave(w)
	if kind == Lock || kind == TryLock {
		// A fetch normally deletes the expired values that it finds. A repeated lock must not: the
		// [Finish] of its transaction takes no latches, so it may write a new value meanwhile, which
		// the deletion would then remove.
		w.Step.fetch.KeepsExpired = t.intentOf(w.Step) != nil
	}
	switch {
	case kind == Finish:
		w.Step.piece = t.nextPiece(w.Step)
	case kind == Pause:
		t.pause(owner)
	case kind == Reserve:
		t.reserve(w.Plan.Keys, owner)
	case owner != "" && len(t.reserved) > 0:
		t.unreserve(func(r reservation) bool { return r.owner == owner })
	}
	return true, nil
}

// describe returns the kind of the waiter's step, or [noStep], and the name under which the waiter
// may use a [reservation]. For the steps of a pause, the name is that of the pause.
func (w *Waiter) describe() (Kind, string) {
	switch {
	case w.Step == nil:
		return noStep, w.Plan.Owner()
	case w.Step.Kind == Decide:
		return Decide, w.Plan.Owner()
	default:
		return w.Step.Kind, w.Step.owner
	}
}

// check returns [ErrOtherEpoch] for a step that this primary cannot judge:
//   - A local step, such as [Decide], of an attempt that has begun in another epoch. Participants
//     may have released its locks since.
//   - An [Inquire], a [Stage] or a [Finish] about a transaction or an intent of a later epoch. This
//     primary has been replaced, so its table may lack the decision or the intent.
func (t *Table) check(kind Kind, s *Step) error {
	switch {
	case kind.Local() && s.id.Epoch != t.epoch,
		kind == Inquire && s.id.Epoch > t.epoch,
		kind == Stage && s.position.Epoch > t.epoch,
		kind == Finish && s.position.Epoch > t.epoch:
		return ErrOtherEpoch
	default:
		return nil
	}
}

// blocked reports whether a waiter has to wait for one of its keys. Every waiter waits for a locked
// key. For a key that another client has reserved, all wait but plain reads.
//
// A step that will go on holding its keys, by a lock or a reservation, must also be first in the
// queue of each key. Otherwise a series of transactions could starve an earlier request. Other
// waiters, such as a SET, ignore the queue, because they leave the key free for those that they
// pass.
func (t *Table) blocked(w *Waiter, kind Kind, owner string) bool {
	willHold := kind == Lock || kind == TryLock || kind == Reserve
	if willHold && t.intentOf(w.Step) != nil {
		return false // a repeated step must not wait for its own intent
	}
	w.behindLarge = false
	for _, key := range w.Plan.Keys {
		if held := t.locked[string(key)]; held != nil {
			w.behindLarge = held.Large
			return true
		}
		r, reserved := t.reserved[string(key)]
		if reserved && r.owner == owner {
			continue // the owner passes the queue, whose waiters wait for its reservation to end
		}
		if reserved && (willHold || w.Plan.Writes) {
			return true
		}
		queue := t.queues[string(key)]
		if willHold && len(queue) > 0 && queue[0] != w {
			return true
		}
	}
	return false
}

func (t *Table) enqueue(w *Waiter) {
	if w.queued {
		return
	}
	w.queued = true
	for _, key := range w.Plan.Keys {
		if queue := t.queues[string(key)]; len(queue) == 0 || queue[len(queue)-1] != w {
			t.queues[string(key)] = append(queue, w)
		}
	}
}

func (t *Table) addEventWaiter(w *Waiter) {
	if !slices.Contains(t.eventWaiters, w) {
		t.eventWaiters = append(t.eventWaiters, w)
	}
}

// Leave removes a waiter that gives up from all queues. It does nothing for one that is not
// waiting.
func (t *Table) Leave(w *Waiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leave(w)
}

func (t *Table) leave(w *Waiter) {
	isLeaving := func(other *Waiter) bool { return other == w }
	t.eventWaiters = slices.DeleteFunc(t.eventWaiters, isLeaving)
	if !w.queued {
		return
	}
	w.queued = false
	for _, key := range w.Plan.Keys {
		queue := t.queues[string(key)]
		wasFirst := len(queue) > 0 && queue[0] == w
		queue = slices.DeleteFunc(queue, isLeaving)
		if len(queue) == 0 {
			delete(t.queues, string(key))
			continue
		}
		t.queues[string(key)] = queue
		if wasFirst {
			queue[0].Wake()
		}
	}
}

// wake wakes the waiters that may be able to use a key which is no longer locked or reserved.
func (t *Table) wake(key []byte) {
	for i, w := range t.queues[string(key)] {
		// A Lock that is not first in the queue would only have to wait again, so it is left asleep.
		// The exception is one whose client has reserved the key, which is possible if any key is
		// reserved.
		mayPass := w.Step == nil || w.Step.Kind != Lock || len(t.reserved) > 0
		if i == 0 || mayPass {
			w.Wake()
		}
	}
}

// changed updates contended, and wakes the waiters that wait for something other than a key. It is
// called when an intent, a reservation, an attempt or a pause has ended, or a decision may have
// finished.
func (t *Table) changed() {
	t.contended.Store(len(t.locked)+len(t.reserved) > 0)
	for _, w := range t.eventWaiters {
		w.Wake()
	}
}
