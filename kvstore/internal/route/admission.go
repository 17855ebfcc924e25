package route

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Admission returns the controller from which the APIs take their reservations.
func (rt *Router) Admission() *admission.Controller { return rt.admission }

// LargeLimits returns the limits of a large request on this node. The caller must not change them.
func (rt *Router) LargeLimits() *limits.Request { return rt.admission.Limits }

// acquire blocks until a call has a slot, so its task must have left the event loop: see [task.Task.Leave].
// The caller calls release exactly once.
func (c *call) acquire(slots admission.Semaphore) (release func(), err error) {
	defer c.caller.Task.Trace.Since(trace.Admission, time.Now())
	if err := slots.Acquire(c.caller.Context, admission.MaxWait(c.deadline)); err != nil {
		return nil, err
	}
	return slots.Release, nil
}
