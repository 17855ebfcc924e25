package txn

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// ErrOtherEpoch is returned for a step that this primary must not execute. Nothing was executed.
var ErrOtherEpoch = errors.New("the step belongs to another primary")

// Waiter is a request or a step that is about to be evaluated. The caller sets the exported fields.
type Waiter struct {
	Plan *command.Plan
	// Step is nil for a request of a client on the keys of one partition.
	Step *Step
	// Wake is called when [Table.Enter] may succeed. It must not block, or use the table.
	Wake func()

	// queued is set exactly while the waiter is in the queue of each of its keys.
	queued bool
}

// Free reports whether no key is locked or reserved. A request without a step then needs no
// [Table.Enter]. The caller holds the latches of its keys.
func (t *Table) Free() bool { return !t.contended.Load() }

// Enter reports whether the waiter may be evaluated now. The caller holds the latches of its keys.
// If not, the waiter keeps its place in the queues until Enter succeeds or the caller calls
// [Table.Leave]. The error is [ErrBusy] or [ErrOtherEpoch].
func (t *Table) Enter(w *Waiter) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kind, owner := w.describe()
	if err := t.check(kind, w.Step); err != nil {
		return false, err
	}
	if t.waitsForPause(kind, owner) {
		t.addEventWaiter(w)
		return false, nil
	}
	if t.blocked(w, kind, owner) {
		if kind == TryLock || kind == Decide && w.Step.failsIfBusy {
			return false, ErrBusy
		}
		t.enqueue(w)
		return false, nil
	}
	t.leave(w)
	if kind == Lock || kind == TryLock {
		// A Finish takes no latches, so a deletion by a repeated step could follow its effects.
		w.Step.fetch.KeepsExpired = t.intentOf(w.Step) != nil
	}
	switch {
	case kind == Pause:
		t.pause(owner)
	case kind == Reserve:
		t.reserve(w.Plan.Keys, owner)
	case owner != "" && len(t.reserved) > 0:
		t.unreserve(func(r reservation) bool { return r.owner == owner })
	}
	return true, nil
}

// describe returns the kind of the step, and the owner of the reservations that the waiter may use.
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

// check refuses the steps about which this table may not know everything.
func (t *Table) check(kind Kind, s *Step) error {
	switch {
	case kind.Local() && s.id.Epoch != t.epoch,
		kind == Inquire && s.id.Epoch > t.epoch,
		kind == Finish && s.position.Epoch > t.epoch:
		return ErrOtherEpoch
	default:
		return nil
	}
}

// blocked reports whether a waiter has to wait for one of its keys. Waiters that will hold their
// keys take turns. The others cannot delay them, and pass whenever the keys are free.
func (t *Table) blocked(w *Waiter, kind Kind, owner string) bool {
	willHold := kind == Lock || kind == TryLock || kind == Reserve
	if willHold && t.intentOf(w.Step) != nil {
		return false
	}
	for _, key := range w.Plan.Keys {
		if t.locked[string(key)] != nil {
			return true
		}
		r, reserved := t.reserved[string(key)]
		if reserved && r.owner == owner {
			continue // the queue waits for the owner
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

// Leave removes a waiter that gives up.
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

// wake wakes the waiters that may use a key which has become free.
func (t *Table) wake(key []byte) {
	for i, w := range t.queues[string(key)] {
		// A Lock waits for its turn, unless its owner has reserved the key.
		mayPass := w.Step == nil || w.Step.Kind != Lock || len(t.reserved) > 0
		if i == 0 || mayPass {
			w.Wake()
		}
	}
}

// changed is called when an intent, a reservation, a transaction or a pause has ended.
func (t *Table) changed() {
	t.contended.Store(len(t.locked)+len(t.reserved) > 0)
	for _, w := range t.eventWaiters {
		w.Wake()
	}
}
