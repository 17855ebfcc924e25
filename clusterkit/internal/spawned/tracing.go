package spawned

import (
	"sync/atomic"
)

// tracing is one run of the execution trace. It ends at its first error.
type tracing struct {
	recorder *TraceRecorder
	failure  atomic.Pointer[error]
}

func startTracing(handle func(TraceGeneration)) *tracing {
	recorder, err := StartTrace(handle)
	t := &tracing{recorder: recorder}
	if err != nil {
		t.failure.Store(&err)
	}
	return t
}

// withoutTracing returns a run that never started.
func withoutTracing() *tracing {
	t := &tracing{}
	t.failure.Store(&ErrUntraced)
	return t
}

func (t *tracing) flush() {
	if t.recorder == nil {
		return
	}
	if err := t.recorder.Flush(); err != nil {
		t.failure.Store(&err)
		t.stop()
	}
}

func (t *tracing) stop() {
	if t.recorder != nil {
		t.recorder.Stop()
		t.recorder = nil
	}
}

// err says why links are missing, or is nil. Any goroutine may call it.
func (t *tracing) err() error {
	if err := t.failure.Load(); err != nil {
		return *err
	}
	return nil
}
