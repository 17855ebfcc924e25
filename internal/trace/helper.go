package trace

import "time"

// costlyWork is the execution time from which a helper explains even a request that is not slow, so that the
// work counts for the right client.
const costlyWork = 5 * time.Millisecond

// Helper is the trace of work that is done for another request: by the primary to which it was forwarded, or by
// the coordinator of its transaction. The waiting request passes the result to [Request.AddExplained].
type Helper struct {
	Request
	began time.Time
}

// Start starts the clock, unless [Helper.Continue] has. detail is [Request.Detail] of the waiting request.
func (h *Helper) Start(detail time.Duration) {
	h.SetDetail(detail)
	if h.began.IsZero() {
		h.began = time.Now()
	}
}

// Continue makes a new helper take over the time and the waits of one that has given up.
func (h *Helper) Continue(earlier *Helper) {
	h.began = earlier.began
	for _, wait := range earlier.recorded() {
		h.Add(wait.Cause, wait.Took)
	}
}

// Explain returns the time since the start, and the [Request.Waits] for it. They are nil if they are not worth
// passing on, because the work was neither slow nor costly.
func (h *Helper) Explain() (took time.Duration, waits []Wait) {
	took = time.Since(h.began)
	if took < h.Detail() && took-h.Idle() < costlyWork {
		return took, nil
	}
	return took, h.Waits(took)
}

// AddExplained records a wait for a [Helper]. The helper's own waits replace as much of it as they cover.
//
// For example, 400 ms for {Forward, node-2} with an explanation of 390 ms for {Follower, node-3} are recorded
// as 390 ms for the follower and 10 ms for forwarding.
func (r *Request) AddExplained(cause Cause, took time.Duration, explanation []Wait) {
	for _, wait := range explanation {
		part := min(max(wait.Took, 0), took)
		r.Add(wait.On(cause.Node), part)
		took -= part
	}
	r.Add(cause, took)
}
