package reference

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	reference "golang.org/x/exp/trace"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
)

// history is all that a trace says about goroutines.
type history struct {
	parents map[spawned.GoroutineID]spawned.GoroutineID
	exited  map[spawned.GoroutineID]bool
	// waits has the goroutine and its functions, the outermost first.
	waits map[string]bool
}

func newHistory() history {
	return history{map[spawned.GoroutineID]spawned.GoroutineID{}, map[spawned.GoroutineID]bool{}, map[string]bool{}}
}

func (h history) add(g spawned.TraceGeneration) {
	for parent, children := range g.Children {
		for _, child := range children {
			h.parents[child] = parent
		}
	}
	for _, id := range g.Exited {
		h.exited[id] = true
	}
	for _, wait := range g.Waits {
		var functions []string
		for _, f := range wait.Stack {
			functions = append(functions, f.Function)
		}
		h.waits[fmt.Sprint(wait.Goroutine, functions)] = true
	}
}

type writes [][]byte

func (w *writes) Write(data []byte) (int, error) {
	*w = append(*w, bytes.Clone(data))
	return len(data), nil
}

// traceBusyProgram starts goroutines after every kind of event, across many generations.
func traceBusyProgram(t testing.TB) (all writes) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	if pprof.StartCPUProfile(io.Discard) == nil {
		defer pprof.StopCPUProfile()
	}
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{MaxBytes: 1 << 30, MinAge: time.Hour})
	if err := recorder.Start(); err != nil {
		t.Fatal(err)
	}
	defer recorder.Stop()
	var workers sync.WaitGroup
	spawn := func() { workers.Go(func() {}) }
	for _, work := range []func(){
		runtime.GC,
		runtime.Gosched,
		func() { _, _ = recorder.WriteTo(io.Discard) },
		func() { syscall.Select(0, nil, nil, nil, &syscall.Timeval{Usec: 2000}) }, //nolint:errcheck // its results differ by system
		func() {
			fired := make(chan struct{})
			time.AfterFunc(time.Millisecond, func() { spawn(); close(fired) })
			<-fired
		},
		func() {
			next, stop := iter.Pull(func(yield func(int) bool) { spawn(); yield(1); spawn() })
			next()
			spawn()
			stop()
		},
		func() {
			ctx, task := trace.NewTask(t.Context(), "task")
			trace.WithRegion(ctx, "region", func() { trace.Log(ctx, "key", "value") })
			task.End()
		},
		func() {
			for range 20 {
				if resp, err := server.Client().Get(server.URL); err == nil {
					_ = resp.Body.Close()
				}
			}
		},
	} {
		workers.Go(func() {
			for range 30 {
				work()
				spawn()
			}
		})
	}
	workers.Wait()
	if _, err := recorder.WriteTo(&all); err != nil {
		t.Fatal(err)
	}
	return all
}

func decodeAll(all writes) (history, error) {
	h := newHistory()
	d := spawned.NewTraceDecoder(h.add)
	for _, data := range all {
		if _, err := d.Write(data); err != nil {
			return h, err
		}
	}
	return h, nil
}

func decodeWithReference(t testing.TB, all writes) history {
	reader, err := reference.NewReader(bytes.NewReader(bytes.Join(all, nil)))
	if err != nil {
		t.Fatal(err)
	}
	h := newHistory()
	for {
		event, err := reader.ReadEvent()
		if errors.Is(err, io.EOF) {
			return h
		} else if err != nil {
			t.Fatal(err)
		}
		if event.Kind() != reference.EventStateTransition || event.StateTransition().Resource.Kind != reference.ResourceGoroutine {
			continue
		}
		id := spawned.GoroutineID(event.StateTransition().Resource.Goroutine())
		switch from, to := event.StateTransition().Goroutine(); {
		case from == reference.GoNotExist:
			h.parents[id] = spawned.GoroutineID(max(0, event.Goroutine()))
		case to == reference.GoNotExist:
			h.exited[id] = true
		case slices.Contains([]string{"network", "select", "chan receive"}, event.StateTransition().Reason):
			var functions []string
			for f := range event.Stack().Frames() {
				functions = slices.Insert(functions, 0, f.Func)
			}
			h.waits[fmt.Sprint(id, functions)] = true
		}
	}
}

func TestDecoderAgreesWithGosOwn(t *testing.T) {
	all := traceBusyProgram(t)
	want := decodeWithReference(t, all)
	got, err := decodeAll(all)
	if err != nil || len(want.parents) < 300 || len(got.parents) != len(want.parents) {
		t.Fatalf("%d of %d goroutines: %v", len(got.parents), len(want.parents), err)
	}
	for child, parent := range want.parents {
		if got.parents[child] != parent {
			t.Errorf("goroutine %d has the parent %d, want %d", child, got.parents[child], parent)
		}
	}
	if !maps.Equal(got.exited, want.exited) {
		t.Errorf("the %d exits differ from the expected %d", len(got.exited), len(want.exited))
	}
	if len(want.waits) == 0 || !maps.Equal(got.waits, want.waits) {
		t.Errorf("got the waits %v, want %v", got.waits, want.waits)
	}
}

func BenchmarkDecode(b *testing.B) {
	all := traceBusyProgram(b)
	b.Run("decoder", func(b *testing.B) {
		for b.Loop() {
			_, _ = decodeAll(all)
		}
	})
	b.Run("reference", func(b *testing.B) {
		for b.Loop() {
			decodeWithReference(b, all)
		}
	})
}
