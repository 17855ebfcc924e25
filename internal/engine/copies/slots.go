package copies

import (
	"context"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
)

// slots limits how many snapshots a node receives concurrently.
type slots struct {
	mu    sync.Mutex
	taken int
	queue []*slotRequest
}

type slotRequest struct {
	copying *copying
	granted chan struct{}
}

// acquire waits for a slot, and for the end of a pause. It returns at once if
// the copy already has a slot.
func (s *slots) acquire(ctx context.Context, c *copying) error {
	if c.hasSlot {
		return nil
	}
	req := &slotRequest{copying: c, granted: make(chan struct{})}
	s.mu.Lock()
	s.queue = append(s.queue, req)
	s.mu.Unlock()
	for {
		changed := c.manager.node.Changed()
		s.grant(c.manager.throttle)
		select {
		case <-req.granted:
			c.hasSlot = true
			c.note(func(f *migration.Facts) { f.Slot = true })
			return nil
		case <-changed:
		case <-ctx.Done():
			s.mu.Lock()
			s.queue = slices.DeleteFunc(s.queue, func(other *slotRequest) bool { return other == req })
			select {
			case <-req.granted:
				s.taken--
			default:
			}
			s.mu.Unlock()
			s.grant(c.manager.throttle)
			return ctx.Err()
		}
	}
}

// release returns the copy's slot, if it has one.
func (s *slots) release(c *copying) {
	if !c.hasSlot {
		return
	}
	c.hasSlot = false
	c.note(func(f *migration.Facts) { f.Slot = false })
	s.mu.Lock()
	s.taken--
	s.mu.Unlock()
	s.grant(c.manager.throttle)
}

// grant gives free slots to the next requests. It tells the other copies how
// many are ahead of them.
func (s *slots) grant(t *throttle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := t.copies()
	requests := make([]migration.Applicant, len(s.queue))
	for i, req := range s.queue {
		requests[i] = req.copying.standing()
	}
	granted := map[*slotRequest]bool{}
	for _, i := range migration.Admit(requests, limit, s.taken) {
		granted[s.queue[i]] = true
		close(s.queue[i].granted)
		s.taken++
	}
	s.queue = slices.DeleteFunc(s.queue, func(req *slotRequest) bool { return granted[req] })
	for i, req := range s.queue {
		req.copying.note(func(f *migration.Facts) { f.Limit, f.Ahead = limit, s.taken+i })
	}
}
