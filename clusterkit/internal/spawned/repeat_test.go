package spawned

import (
	"context"
	"io"
	"runtime/pprof"
	"runtime/trace"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFirstCallIsAwaitedWithoutTheTrace(t *testing.T) {
	defer func(usual int) { maxDumped = usual }(maxDumped)
	maxDumped = 200
	for size, grow := range map[string]func(*testing.T){"small": func(*testing.T) {}, "large": growLarge} {
		for _, tc := range hookCases {
			if !tc.awaited {
				continue
			}
			t.Run(size+"/"+tc.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					grow(t)
					end := make(chan struct{})
					w := run(t, NewApplication().Watch(nil), func() { tc.hook(end) })
					synctest.Wait()
					staysOpen(t, w)
					if trace.IsEnabled() {
						t.Error("the watch has taken a trace reader")
					}
					close(end)
					endsSoon(t, w)
				})
			})
		}
	}
}

func TestAProgramCanStartBothTraceReadersDuringAFirstCall(t *testing.T) {
	end := make(chan struct{})
	w := run(t, NewApplication().Watch(nil), func() { go copyPartitionData(end) })
	var request sync.WaitGroup
	request.Go(func() { // it exits, so the goroutines of the trace are orphans
		takeStream(t)
		takeFlightRecorder(t)
	})
	request.Wait()
	close(end)
	awaitDone(t, w)
}

func TestAFirstCallCausesNoDumpOfALargeProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		growLarge(t)
		dumps := processLineage.orphans.dumps.Load()
		Detach(func() { // or the changing stack of the test itself would look new
			endsSoon(t, run(t, NewApplication().Watch(nil), func() { go sendReceipt(nil) }))
		})
		if processLineage.orphans.dumps.Load() != dumps {
			t.Error("the program was stopped for a dump")
		}
	})
}

// repeated watches a first call until it is ambiguous, and returns the watch of the second.
func repeated(t *testing.T, first, second func()) *Watch {
	t.Helper()
	app := NewApplication()
	w := run(t, app.Watch(nil), first)
	synctest.Wait()
	staysOpen(t, w)
	if w.EndIfAmbiguous() != nil {
		t.Fatal("the orphans had no time to exit")
	}
	<-time.After(RepeatAfter)
	staysOpen(t, w)
	orphans := w.EndIfAmbiguous()
	if len(orphans) == 0 {
		t.Fatal("the first call is not ambiguous")
	}
	return run(t, app.Watch(orphans), second)
}

func TestARepetitionWaitsForTheFirstCopy(t *testing.T) {
	for name, second := range map[string]func(){
		"the hook skips a copy that is running": func() {},
		"the second copy is faster": func() {
			end := make(chan struct{})
			time.AfterFunc(2*Interval, func() { close(end) })
			go startTracedCopy(end)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				end := make(chan struct{})
				w := repeated(t, func() { go startTracedCopy(end) }, second)
				staysOpen(t, w)
				close(end)
				endsSoon(t, w)
			})
		})
	}
}

func TestARepetitionIgnoresTheOrphansOfAServer(t *testing.T) {
	for name, second := range map[string]func(connect func()){
		"the hook copies by itself": func(func()) { <-time.After(time.Second) },
		"its goroutine copies":      func(func()) { go sendReceipt(nil) },
		"another client connects":   func(connect func()) { connect() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pump := func() { readPump(t.Context().Done()) }
				connect := func() { awaitClient(withoutSpan, pump) }
				endsSoon(t, repeated(t, connect, func() { second(connect) }))
			})
		})
	}
}

func TestASkippedRepetitionWaitsForALongFirstCopy(t *testing.T) {
	read := func(source io.Reader) { _, _ = io.ReadAll(source) }
	for name, first := range map[string]func(io.Reader){
		"it reads the source": func(source io.Reader) { go inSpan(func() { go read(source) }) },
		"it has no labels": func(source io.Reader) {
			go func() { pprof.SetGoroutineLabels(context.Background()); go read(source) }()
		},
		"the hook works before it": func(source io.Reader) {
			<-time.After(time.Second)
			go inSpan(func() { go read(source) })
		},
		"it starts a reader later, and exits": func(source io.Reader) {
			go inSpan(func() {
				go func() { <-time.After(2 * RepeatAfter); go read(source) }()
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source, sender := io.Pipe()
				defer sender.Close()
				w := repeated(t, func() { first(source) }, func() {})
				for range 3 {
					staysOpen(t, w)
					<-time.After(time.Minute)
				}
				_ = sender.Close()
				endsSoon(t, w)
			})
		})
	}
}

func TestARepetitionNeverGuessesThatAnOrphanIsUnrelated(t *testing.T) {
	idle := func(feed io.Reader) { _, _ = feed.Read(make([]byte, 1)) }
	poll := func(feed io.Reader) { _, _ = io.ReadAll(feed) }
	for name, tc := range map[string]struct {
		middleware func(func())
		orphan     func(io.Reader)
		second     func()
	}{
		"an idle one, and a hook that copies nothing": {inRequestSpan, idle, func() {}},
		"a poller, and a hook that copies only once":  {withoutSpan, poll, func() {}},
		"a traced poller, and a hook that copies":     {inRequestSpan, poll, func() { <-time.After(time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed, sender := io.Pipe()
				defer sender.Close()
				first := func() {
					awaitClient(tc.middleware, func() { tc.orphan(feed) })
					<-time.After(time.Second)
				}
				w := repeated(t, first, tc.second)
				staysOpen(t, w)
				<-time.After(time.Hour)
				staysOpen(t, w)
				_ = sender.Close()
				endsSoon(t, w)
			})
		})
	}
}

// unseen runs a second call that has ended before the first snapshot.
func unseen(t *testing.T, first, second func()) *Watch {
	t.Helper()
	w := repeated(t, first, second)
	<-time.After(Interval / 2)
	synctest.Wait()
	processLineage.looking.Lock()
	defer processLineage.looking.Unlock()
	w.trace.flush()
	return w
}

// quickSource delivers its end after a moment.
func quickSource() io.Reader {
	source, sender := io.Pipe()
	time.AfterFunc(Interval/10, func() { _ = sender.Close() })
	return source
}

func copyInHelper(source io.Reader) {
	go inSpan(func() { go func() { _, _ = io.ReadAll(source) }() })
}

func TestAQuickRepetitionIgnoresAnOrphanThatMakesRequests(t *testing.T) {
	for name, second := range map[string]func(){
		"the hook copies by itself": func() { _, _ = io.ReadAll(quickSource()) },
		"its helper copies":         func() { copyInHelper(quickSource()) },
		"a client that is no task":  func() { _, _ = quickSource().Read(make([]byte, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed, sender := io.Pipe()
				defer sender.Close()
				poll := func() { _, _ = io.ReadAll(feed) }
				endsSoon(t, unseen(t, func() { awaitClient(withoutSpan, poll) }, second))
			})
		})
	}
}

func TestAQuickRepetitionWaitsForTheFirstCopy(t *testing.T) {
	for name, second := range map[string]func(){
		"it copies in the same function":              func() { copyInHelper(quickSource()) },
		"it makes a request, and then skips the copy": func() { _, _ = io.ReadAll(quickSource()) },
		"it only waits for the application":           func() { <-time.After(Interval / 10) },
		"only a library's goroutine is idle":          func() { go quickSource().Read(make([]byte, 1)) }, //nolint:errcheck // it needs no application code
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source, sender := io.Pipe()
				w := unseen(t, func() { copyInHelper(source) }, second)
				staysOpen(t, w)
				_ = sender.Close()
				endsSoon(t, w)
			})
		})
	}
}

func TestACallThatStartsNoGoroutineSuspectsNoOrphan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := run(t, NewApplication().Watch(nil), func() {})
		for !w.startedNothing { // the runtime has started one just then
			w.Close()
			w = run(t, NewApplication().Watch(nil), func() {})
		}
		awaitClient(withoutSpan, func() { readPump(t.Context().Done()) })
		endsSoon(t, w)
	})
}
