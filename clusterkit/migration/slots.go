package migration

import (
	"context"
	"slices"
	"sync"
)

// Slots limits how many copies run at the same time. A copy needs a slot to run, and [Admit]
// decides which of the waiting copies get one.
type Slots struct {
	throttle *Throttle

	mu    sync.Mutex
	taken int
	queue []*slotRequest
}

// NewSlots returns as many slots as the throttle allows at each moment.
func NewSlots(throttle *Throttle) *Slots { return &Slots{throttle: throttle} }

// Waiter is a copy that waits for a slot. Its functions may be nil. All but Changed are called
// with the lock of the slots held.
type Waiter struct {
	// Overtakes puts the copy ahead of all waiting copies that do not overtake.
	Overtakes bool
	// Standing reports whether the copy is paused or urgent now.
	Standing func() Applicant
	// Queued learns the number of slots, and how many copies run or wait ahead of this one.
	Queued func(limit, ahead int)
	// Changed returns a channel that is closed when the standing or the limit may have changed.
	// Without it, the owner of the slots calls [Slots.Grant] after such a change.
	Changed func() <-chan struct{}
}

type slotRequest struct {
	Waiter
	granted chan struct{}
}

// Acquire waits for a slot, and for the end of a pause. The error is the context's.
func (s *Slots) Acquire(ctx context.Context, w Waiter) error {
	req := &slotRequest{Waiter: w, granted: make(chan struct{})}
	s.mu.Lock()
	place := len(s.queue)
	for w.Overtakes && place > 0 && !s.queue[place-1].Overtakes {
		place--
	}
	s.queue = slices.Insert(s.queue, place, req)
	s.mu.Unlock()
	for {
		var changed <-chan struct{}
		if w.Changed != nil {
			changed = w.Changed()
		}
		s.Grant()
		select {
		case <-req.granted:
			return nil
		case <-changed:
		case <-ctx.Done():
			s.withdraw(req)
			return ctx.Err()
		}
	}
}

// withdraw removes a request, and returns its slot if it has just got one.
func (s *Slots) withdraw(req *slotRequest) {
	s.mu.Lock()
	s.queue = slices.DeleteFunc(s.queue, func(other *slotRequest) bool { return other == req })
	select {
	case <-req.granted:
		s.taken--
	default:
	}
	s.mu.Unlock()
	s.Grant()
}

// Release returns a slot.
func (s *Slots) Release() {
	s.mu.Lock()
	s.taken--
	s.mu.Unlock()
	s.Grant()
}

// Grant gives free slots to the next requests. It tells the other copies how
// many are ahead of them.
func (s *Slots) Grant() {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := s.throttle.Copies()
	requests := make([]Applicant, len(s.queue))
	for i, req := range s.queue {
		if req.Standing != nil {
			requests[i] = req.Standing()
		}
	}
	granted := map[*slotRequest]bool{}
	for _, i := range Admit(requests, limit, s.taken) {
		granted[s.queue[i]] = true
		close(s.queue[i].granted)
		s.taken++
	}
	s.queue = slices.DeleteFunc(s.queue, func(req *slotRequest) bool { return granted[req] })
	for i, req := range s.queue {
		if req.Queued != nil {
			req.Queued(limit, s.taken+i)
		}
	}
}
