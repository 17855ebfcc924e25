package spawned

import (
	"errors"
	"io"
	"runtime/trace"
	"time"
)

// flightBuffer is the size of the flight recorder's buffer. A busy server traces some MB per second.
const flightBuffer = 32 << 20

// source is a subscription to the execution trace. Go allows one of each of the two kinds at a time.
type source interface {
	// drain writes the events that the source has buffered. It may repeat earlier generations.
	drain()
	stop()
}

// openSource prefers the stream. Profilers take that for a few seconds and expect it to be busy at times,
// whereas a program starts its flight recorder once, and may exit if that fails.
func openSource(w io.Writer) (source, error) {
	if trace.Start(w) == nil {
		return stream{}, nil
	}
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{MaxBytes: flightBuffer, MinAge: time.Hour})
	if recorder.Start() == nil {
		return flightRecorder{recorder, w}, nil
	}
	return nil, errors.New("the program uses both the flight recorder and trace.Start")
}

type flightRecorder struct {
	recorder *trace.FlightRecorder
	w        io.Writer
}

func (f flightRecorder) drain() { _, _ = f.recorder.WriteTo(f.w) } // the decoder keeps its error
func (f flightRecorder) stop()  { f.recorder.Stop() }

// stream is the trace of [trace.Start]. The runtime writes each generation when it ends.
type stream struct{}

func (stream) drain() {}
func (stream) stop()  { trace.Stop() }

// endGenerationNow spares the wait for the runtime, which also ends a generation for each new subscriber.
func endGenerationNow() {
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{})
	if recorder.Start() == nil {
		recorder.Stop()
	}
}
