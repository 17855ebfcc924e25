// Package trace records where one request spends its time, so that a slow request can explain itself.
//
// The API that receives a request owns its [Request], and passes it on in the request's task or context. Each
// place that waits adds one line:
//
//	defer t.Trace.Since(trace.Admission, time.Now())
//
// Recording allocates nothing, and a request that never waits does not even read the clock.
package trace

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxCauses is how many different causes a trace keeps apart.
	maxCauses = 6
	// Never is the argument of [Request.SetDetail] if no request needs details.
	Never = time.Duration(math.MaxInt64)
)

// Request has the waits of one request, or of those that a connection has in flight together. It is safe for
// concurrent use. A nil Request records nothing, which suits work that no client has sent.
type Request struct {
	mu    sync.Mutex
	waits [maxCauses]Wait
	// overflow is the time of the causes that did not fit.
	overflow time.Duration
	subject  Subject

	// These are atomic, so that a request without waits never takes the lock.
	causes  atomic.Int32
	named   atomic.Bool
	idle    atomic.Int64
	scanned atomic.Int64
	detail  atomic.Int64
}

// Subject says what a request does. Key is its first key or its prefix, and is valid only until the request
// ends. Partition is -1 if it is unknown.
type Subject struct {
	Op        string
	Database  int
	Key       []byte
	Partition int
}

// SetDetail sets the duration from which a wait is worth some effort to find its cause.
func (r *Request) SetDetail(d time.Duration) { r.detail.Store(int64(d)) }

// Detail returns the argument of [Request.SetDetail], or [Never].
func (r *Request) Detail() time.Duration {
	if r == nil {
		return Never
	}
	return cmp.Or(time.Duration(r.detail.Load()), Never)
}

// NeedsName reports whether [Request.Name] has yet to be called.
func (r *Request) NeedsName() bool { return r != nil && !r.named.Load() }

// Name sets the subject, unless it is set already. So a request that runs in parts is named after the first.
func (r *Request) Name(subject Subject) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.named.Swap(true) {
		r.subject = subject
	}
}

// Subject returns the argument of the first [Request.Name].
func (r *Request) Subject() (subject Subject, named bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.subject, r.named.Load()
}

// Since records a wait on this node that ends now.
func (r *Request) Since(kind Kind, began time.Time) { r.Add(Cause{Kind: kind}, time.Since(began)) }

// SinceOn records a wait for another node that ends now.
func (r *Request) SinceOn(kind Kind, node string, began time.Time) {
	r.Add(Cause{Kind: kind, Node: node}, time.Since(began))
}

// Add records a wait.
func (r *Request) Add(cause Cause, took time.Duration) {
	if r == nil || took <= 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !cause.Kind.isWork() {
		r.idle.Add(int64(took))
	}
	used := r.waits[:r.causes.Load()]
	for i := range used {
		if used[i].Cause == cause {
			used[i].Took += took
			return
		}
	}
	if len(used) < maxCauses {
		r.waits[len(used)] = Wait{cause, took}
		r.causes.Add(1)
		return
	}
	slices.SortFunc(used, longestFirst)
	shortest := &used[len(used)-1]
	r.overflow += min(shortest.Took, took)
	if took > shortest.Took {
		*shortest = Wait{cause, took}
	}
}

// Waits divides the time that a request has taken among its causes, the longest first. The time without a
// recorded wait is [Execution]. If waits have overlapped, the shorter ones are cut so that the sum fits.
func (r *Request) Waits(took time.Duration) []Wait {
	var waits []Wait
	rest := took
	for _, wait := range r.recorded() {
		wait.Took = min(wait.Took, rest)
		rest -= wait.Took
		if wait.Took > 0 && wait.Cause != (Cause{Kind: Execution}) {
			waits = append(waits, wait)
		}
	}
	return withExecution(waits, took)
}

// withExecution adds the time that the waits do not cover, and sorts them.
func withExecution(waits []Wait, took time.Duration) []Wait {
	if rest := took - sum(waits); rest > 0 {
		waits = append(waits, Wait{Cause{Kind: Execution}, rest})
	}
	slices.SortStableFunc(waits, longestFirst)
	return waits
}

// recorded returns a copy of the waits, the longest first.
func (r *Request) recorded() []Wait {
	r.mu.Lock()
	defer r.mu.Unlock()
	waits := slices.Clone(r.waits[:r.causes.Load()])
	if r.overflow > 0 {
		waits = append(waits, Wait{Cause{Kind: Other}, r.overflow})
	}
	slices.SortStableFunc(waits, longestFirst)
	return waits
}

// Total returns the sum of the recorded waits. It stands for the duration of a request that waits on purpose,
// such as BLPOP, because the intended wait is not recorded.
func (r *Request) Total() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return sum(r.waits[:r.causes.Load()]) + r.overflow
}

// Idle returns how long the request has waited while no node worked for it. [Request.Reset] does not change it.
func (r *Request) Idle() time.Duration { return time.Duration(r.idle.Load()) }

// AddScanned counts keys that a scan has read.
func (r *Request) AddScanned(keys int) {
	if r != nil {
		r.scanned.Add(int64(keys))
	}
}

// Scanned returns the sum of [Request.AddScanned]. [Request.Reset] does not change it.
func (r *Request) Scanned() int64 { return r.scanned.Load() }

// Reset forgets the waits, for the next request of a connection.
func (r *Request) Reset() {
	if r.causes.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.causes.Store(0)
	r.overflow = 0
}

func longestFirst(a, b Wait) int { return cmp.Compare(b.Took, a.Took) }

func sum(waits []Wait) (total time.Duration) {
	for _, wait := range waits {
		total += wait.Took
	}
	return total
}

// ContextKey is the key under which a context has the *[Request] of its request.
type ContextKey struct{}

// With returns a context that has a trace.
func With(ctx context.Context, r *Request) context.Context {
	return context.WithValue(ctx, ContextKey{}, r)
}

// From returns the trace of the request that has this context, or nil.
func From(ctx context.Context) *Request {
	r, _ := ctx.Value(ContextKey{}).(*Request)
	return r
}
