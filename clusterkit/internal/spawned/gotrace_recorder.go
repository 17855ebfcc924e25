package spawned

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// A [TraceRecorder] reports which goroutine has started which, and where each has waited. It reads the
// runtime's execution trace, the only record of a goroutine that has exited.

const (
	// drainInterval is how often a recorder reads its source, so that the source's buffer does not overflow.
	drainInterval = time.Second
	// A call waits for maxTicks ticks at most. Unlike a deadline, they do not pass while the process is paused.
	tick     = 100 * time.Millisecond
	maxTicks = 50
)

var errStalled = errors.New("the execution trace has stalled: the program has called trace.Stop, or does not read its own trace")

// active is set until the goroutine of a recorder has ended. After Stop, a stalled trace can still block it.
var active atomic.Bool

// TraceGeneration is what happened in one part of the trace, which lasts about a second at most.
type TraceGeneration struct {
	// Children has the goroutines that each goroutine has started. Those of timers have the parent 0.
	Children map[GoroutineID][]GoroutineID
	Exited   []GoroutineID
	// Waits has each place once for each goroutine, in any order.
	Waits []TraceWait
}

// TraceRecorder traces the program. A process has one at a time, and its methods must not overlap.
//
// A goroutine of its own makes all calls to the runtime, because another reader of the trace can block them.
type TraceRecorder struct {
	decoder *TraceDecoder
	// marker is the ID from writeMarker, until the trace has shown it.
	marker      atomic.Uint64
	markerFound chan struct{}

	// The goroutine sends a result for its start and for each request. Stop closes requests, and the
	// goroutine then closes results.
	requests chan flushRequest
	results  chan error
	// ticks are in real time.
	ticks   <-chan time.Time
	stalled bool
}

type flushRequest struct {
	// virtualTime is set for a test that must not wait a real second for each flush.
	virtualTime bool
}

// StartTrace begins to pass each generation to handle, in order and in another goroutine. It fails if the
// program itself uses both the flight recorder and [runtime/trace.Start].
func StartTrace(handle func(TraceGeneration)) (*TraceRecorder, error) {
	if !active.CompareAndSwap(false, true) {
		return nil, errStalled
	}
	var r *TraceRecorder
	outsideBubble(func() {
		r = newRecorder(handle)
		go r.serve()
	})
	if err := r.awaitResult(); err != nil {
		r.Stop()
		return nil, err
	}
	return r, nil
}

func newRecorder(handle func(TraceGeneration)) *TraceRecorder {
	r := &TraceRecorder{
		markerFound: make(chan struct{}, 1),
		requests:    make(chan flushRequest, 1),
		results:     make(chan error, 1),
		ticks:       time.Tick(tick),
	}
	r.decoder = NewTraceDecoder(func(g TraceGeneration) {
		handle(g)
		r.findMarker(g)
	})
	return r
}

// Flush returns when all earlier events are handled, which can take a second. After an error, events
// are missing, and the caller must stop the recorder.
func (r *TraceRecorder) Flush() error {
	r.requests <- flushRequest{virtualTime: inBubble()}
	return r.awaitResult()
}

// Stop ends the trace. It does not wait for one that has stalled.
func (r *TraceRecorder) Stop() {
	close(r.requests)
	if !r.stalled {
		_ = r.awaitResult() // if it stalls now, the next Start says so
	}
}

func (r *TraceRecorder) awaitResult() error {
	for range maxTicks {
		select {
		case err := <-r.results:
			return err
		case <-r.ticks:
		}
	}
	r.stalled = true
	return errStalled
}

func (r *TraceRecorder) serve() {
	defer close(r.results)
	defer active.Store(false)
	source, err := openSource(r.decoder)
	r.results <- err
	if err != nil {
		return
	}
	defer source.stop()
	for {
		select {
		case <-time.After(drainInterval):
			source.drain()
		case request, open := <-r.requests:
			if !open {
				return
			}
			r.results <- r.flush(source, request)
		}
	}
}

// flush waits until the trace shows a marker. That also proves that the decoder understands this
// release of Go.
func (r *TraceRecorder) flush(source source, request flushRequest) error {
	r.writeMarker()
	if request.virtualTime {
		endGenerationNow()
	}
	source.drain()
	select {
	case <-r.markerFound:
		return nil
	case <-r.decoder.failed:
		return r.decoder.err
	case <-r.requests: // Stop has closed it
		return errStalled
	}
}

// writeMarker causes an event that nothing else does: a goroutine with a known ID starts another.
func (r *TraceRecorder) writeMarker() {
	var marker sync.WaitGroup
	marker.Go(func() {
		r.marker.Store(uint64(CurrentID()))
		go func() {}()
	})
	marker.Wait()
}

func (r *TraceRecorder) findMarker(g TraceGeneration) {
	marker := r.marker.Load()
	if marker != 0 && len(g.Children[GoroutineID(marker)]) > 0 && r.marker.CompareAndSwap(marker, 0) {
		r.markerFound <- struct{}{}
	}
}
