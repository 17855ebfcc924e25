// Package gotrace reports which goroutine has started which. It reads the runtime's execution trace,
// the only record of a goroutine that has exited.
package gotrace

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// drainInterval is how often a recorder reads its source, so that the source's buffer does not overflow.
	drainInterval = time.Second
	// flushTimeout is how long a flush waits for the runtime, which ends a generation every second.
	flushTimeout = 10 * time.Second
)

// Generation is what happened in one part of the trace, which lasts about a second at most.
type Generation struct {
	// Children has the goroutines that each goroutine has started. Those of timers have the parent 0.
	Children map[ID][]ID
	Exited   []ID
}

// Recorder traces the program. Only one goroutine at a time may call its methods.
type Recorder struct {
	source  source
	decoder *decoder
	// marker is the ID from writeMarker, until the trace has shown it.
	marker      atomic.Uint64
	markerFound chan struct{}

	// The goroutine of the recorder answers each request with a result. Stop closes requests.
	requests chan flushRequest
	results  chan error
}

type flushRequest struct {
	// virtualTime is set for a test that must not wait a real second for each flush.
	virtualTime bool
}

// Start begins to pass each generation to handle, in order and in another goroutine. It fails if the
// program itself uses both the flight recorder and [runtime/trace.Start].
func Start(handle func(Generation)) (r *Recorder, err error) {
	outsideBubble(func() { r, err = start(handle) })
	return r, err
}

func start(handle func(Generation)) (*Recorder, error) {
	r := &Recorder{
		markerFound: make(chan struct{}, 1),
		requests:    make(chan flushRequest),
		results:     make(chan error),
	}
	r.decoder = newDecoder(func(g Generation) {
		handle(g)
		r.findMarker(g)
	})
	var err error
	if r.source, err = openSource(r.decoder); err != nil {
		return nil, err
	}
	go r.serve()
	return r, nil
}

// Flush returns when all earlier events are handled, which can take a second. After an error, events
// are missing, and the caller must stop the recorder.
func (r *Recorder) Flush() error {
	r.requests <- flushRequest{virtualTime: inBubble()}
	return <-r.results
}

// Stop ends the trace.
func (r *Recorder) Stop() {
	close(r.requests)
	<-r.results
}

func (r *Recorder) serve() {
	defer close(r.results)
	defer r.source.stop()
	for {
		select {
		case <-time.After(drainInterval):
			r.source.drain()
		case request, open := <-r.requests:
			if !open {
				return
			}
			r.results <- r.flush(request)
		}
	}
}

// flush waits until the trace shows a marker. That also proves that the decoder understands this
// release of Go.
func (r *Recorder) flush(request flushRequest) error {
	r.writeMarker()
	if request.virtualTime {
		endGenerationNow()
	}
	r.source.drain()
	select {
	case <-r.markerFound:
		return nil
	case <-r.decoder.failed:
		return r.decoder.err
	case <-time.After(flushTimeout):
		return errors.New("the execution trace does not show new goroutines")
	}
}

// writeMarker causes an event that nothing else does: a goroutine with a known ID starts another.
func (r *Recorder) writeMarker() {
	var marker sync.WaitGroup
	marker.Go(func() {
		r.marker.Store(uint64(CurrentID()))
		go func() {}()
	})
	marker.Wait()
}

func (r *Recorder) findMarker(g Generation) {
	marker := r.marker.Load()
	if marker != 0 && len(g.Children[ID(marker)]) > 0 && r.marker.CompareAndSwap(marker, 0) {
		r.markerFound <- struct{}{}
	}
}
