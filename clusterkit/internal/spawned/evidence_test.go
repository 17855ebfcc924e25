package spawned

import (
	"bufio"
	"context"
	"database/sql"
	"io"
	"runtime/pprof"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"
)

const slowStep = 40 * time.Millisecond

// inSpan calls f like a tracer that knows nothing of the hook's context.
func inSpan(f func()) {
	pprof.Do(context.Background(), pprof.Labels("span", "17"), func(context.Context) { f() })
}

// inRequestSpan is the same tracer in a server.
func inRequestSpan(f func()) {
	pprof.Do(context.Background(), pprof.Labels("span", "18"), func(context.Context) { f() })
}

func withoutSpan(f func()) { f() }

func idleConnection(end <-chan struct{}) { <-end }
func readPump(end <-chan struct{})       { <-end }
func refreshLoop(end <-chan struct{})    { <-end }

func sendReceipt(end <-chan struct{}) {
	select {
	case <-end:
	case <-time.After(300 * time.Millisecond):
	}
}

// These helpers are outside the code of any hook. Each starts a goroutine and returns.

//go:noinline
func startCopy(end <-chan struct{}) { go copyPartitionData(end) }

//go:noinline
func startTracedCopy(end <-chan struct{}) { inSpan(func() { startCopy(end) }) }

//go:noinline
func safeGo(f func()) { go func() { f() }() }

//go:noinline
func startCopyAfterSpan(end <-chan struct{}) {
	inSpan(func() {})
	go copyPartitionData(end)
}

//go:noinline
func startTracedPump(end <-chan struct{}) { inRequestSpan(func() { go readPump(end) }) }

func relay(helpers int, end <-chan struct{}) {
	pprof.SetGoroutineLabels(context.Background())
	if helpers > 0 {
		go relay(helpers-1, end)
		return
	}
	copyPartitionData(end)
}

func copyPage(end <-chan struct{}) {
	select {
	case <-end:
	case <-time.After(Interval / 5):
		go copyPage(end)
	}
}

func listKeysAndFanOut(end <-chan struct{}) {
	<-time.After(2 * Interval)
	go func() { go copyPartitionData(end) }()
}

// awaitClient returns when a handler that does not descend from the caller has started a goroutine.
//
//go:noinline
func awaitClient(middleware func(func()), pump func()) {
	time.AfterFunc(time.Microsecond, func() { middleware(func() { go pump() }) })
	<-time.After(time.Millisecond)
}

// hookCases are hooks whose goroutines run until end is closed.
var hookCases = []struct {
	name    string
	awaited bool
	hook    func(end chan struct{})
}{
	{"a go statement", true, func(end chan struct{}) { go copyPartitionData(end) }},
	{"its starter has ended", true, func(end chan struct{}) { go startCopy(end) }},
	{"the hook starts it in a span", true, func(end chan struct{}) { inSpan(func() { go copyPartitionData(end) }) }},
	{"the hook starts it after a span", true, func(end chan struct{}) { inSpan(func() {}); go copyPartitionData(end) }},
	{"it works in a span", true, func(end chan struct{}) { go inSpan(func() { copyPartitionData(end) }) }},
	{"it works after a span", true, func(end chan struct{}) {
		go func() { inSpan(func() {}); copyPartitionData(end) }()
	}},
	{"its starter has dropped the labels, and ended", true, func(end chan struct{}) {
		go func() { pprof.SetGoroutineLabels(context.Background()); go copyPartitionData(end) }()
	}},
	{"its starter has opened a span, and ended", true, func(end chan struct{}) { go startTracedCopy(end) }},
	{"its starter opens a span later, and ends", true, func(end chan struct{}) {
		go func() { <-time.After(2 * Interval); startTracedCopy(end) }()
	}},
	{"a slow hook's starter has opened a span, and ended", true, func(end chan struct{}) {
		<-time.After(slowStep)
		go inSpan(func() { go copyPartitionData(end) })
	}},
	{"a slow hook in a span has a starter that has ended", true, func(end chan struct{}) {
		<-time.After(slowStep)
		inSpan(func() { go startCopy(end) })
	}},
	{"its starters have ended long before the hook's span", true, func(end chan struct{}) {
		inSpan(func() {
			go safeGo(func() { startCopy(end) })
			<-time.After(slowStep)
		})
	}},
	{"its starter is in the hook's second span", true, func(end chan struct{}) {
		inRequestSpan(func() { <-time.After(slowStep) })
		inSpan(func() { go startCopy(end) })
	}},
	{"a helper has started it after a span, and ended", true, func(end chan struct{}) { go startCopyAfterSpan(end) }},
	{"a slow hook ends with a helper that opens a span and exits", true, func(end chan struct{}) {
		<-time.After(slowStep)
		go startTracedCopy(end)
	}},
	{"a slow hook begins with such a helper", true, func(end chan struct{}) {
		go startTracedCopy(end)
		<-time.After(slowStep)
	}},
	{"a slow hook has such a helper in the middle", true, func(end chan struct{}) {
		<-time.After(slowStep)
		go startTracedCopy(end)
		<-time.After(slowStep)
	}},
	{"a chain of helpers has dropped the labels, and ended", true, func(end chan struct{}) { go relay(100, end) }},
	{"each page starts the next one in a span", true, func(end chan struct{}) { go inSpan(func() { copyPage(end) }) }},
	{"it is a traced orphan of the server's kind", true, func(end chan struct{}) { go startTracedPump(end) }},
	{"it fans out later in a span", true, func(end chan struct{}) { inSpan(func() { go listKeysAndFanOut(end) }) }},
	{"it outlasts a goroutine with the label", true, func(end chan struct{}) {
		go sendReceipt(end)
		go inSpan(func() { go copyPartitionData(end) })
	}},
	{"a WaitGroup runs it", true, func(end chan struct{}) {
		go inSpan(func() { new(sync.WaitGroup).Go(func() { copyPartitionData(end) }) })
	}},
	{"an errgroup runs it in a span", true, func(end chan struct{}) {
		inSpan(func() { new(errgroup.Group).Go(func() error { <-end; return nil }) })
	}},
	{"the server's helper starts it in a span", true, func(end chan struct{}) {
		inSpan(func() { safeGo(func() { copyPartitionData(end) }) })
	}},
	{"it is too deep for the profile", true, func(end chan struct{}) { go inSpan(func() { go recurse(500, end) }) }},
	{"it calls only a library", true, func(end chan struct{}) {
		r, w := io.Pipe()
		Detach(func() { go func() { <-end; _ = w.Close() }() })
		go inSpan(func() { go bufio.NewScanner(r).Scan() })
	}},
	{"the program has others of its kind", true, func(end chan struct{}) { inSpan(func() { go idleConnection(end) }) }},

	{"a client connects before the hook returns", false, func(end chan struct{}) {
		awaitClient(withoutSpan, func() { readPump(end) })
	}},
	{"a traced client connects before the hook starts a brief copy in a span", false, func(end chan struct{}) {
		awaitClient(inRequestSpan, func() { readPump(end) })
		inSpan(func() { go sendReceipt(end) })
	}},
	{"the hook does nothing", false, func(chan struct{}) {}},
	{"the hook copies by itself", false, func(chan struct{}) { <-time.After(time.Second) }},
	{"the hook copies by itself in a span", false, func(chan struct{}) {
		inSpan(func() { <-time.After(time.Second + slowStep) })
	}},
	{"its goroutine ends at once in a span", false, func(chan struct{}) { inSpan(func() { go func() {}() }) }},
	{"it is detached", false, func(end chan struct{}) { Detach(func() { go refreshLoop(end) }) }},
	{"it is detached in a span", false, func(end chan struct{}) {
		Detach(func() { inSpan(func() { go refreshLoop(end) }) })
	}},
	{"its starter is detached, and has ended", false, func(end chan struct{}) {
		Detach(func() { go func() { go copyPartitionData(end) }() })
	}},
	{"a timer of the hook starts a loop", false, func(end chan struct{}) {
		time.AfterFunc(Interval, func() { go refreshLoop(end) })
		go sendReceipt(end)
	}},
	{"a connection pool opens in a span", false, func(end chan struct{}) {
		inSpan(func() {
			db := sql.OpenDB(noDatabase{})
			Detach(func() { go func() { <-end; _ = db.Close() }() })
		})
	}},
}

// serve handles 20 requests a second until end is closed, each in a goroutine that exits at once.
func serve(end <-chan struct{}, middleware func(func()), handler func()) {
	for {
		select {
		case <-end:
			return
		case <-time.After(50 * time.Millisecond):
			go middleware(handler)
		}
	}
}

// services are what the rest of the program does during the hook, until end is closed.
var services = map[string]func(end <-chan struct{}){
	"quiet":             func(<-chan struct{}) {},
	"WebSockets":        func(end <-chan struct{}) { serve(end, withoutSpan, func() { go readPump(end) }) },
	"traced WebSockets": func(end <-chan struct{}) { serve(end, inRequestSpan, func() { go readPump(end) }) },
	"receipts":          func(end <-chan struct{}) { serve(end, withoutSpan, func() { go sendReceipt(end) }) },
	"traced receipts":   func(end <-chan struct{}) { serve(end, inRequestSpan, func() { go sendReceipt(end) }) },
	"traced helper":     func(end <-chan struct{}) { serve(end, inRequestSpan, func() { safeGo(func() { readPump(end) }) }) },
	"timer":             func(end <-chan struct{}) { time.AfterFunc(slowStep, func() { go refreshLoop(end) }) },
}

// growLarge gives the program too many goroutines for regular dumps, until the test ends.
func growLarge(t *testing.T) {
	for range maxDumped {
		go idleConnection(t.Context().Done())
	}
	synctest.Wait()
}

// Each hook runs beside each service. The watch must wait for the hook's work, and for nothing else.
func TestAWatchWaitsOnlyForTheHook(t *testing.T) {
	defer func(usual int) { maxDumped = usual }(maxDumped)
	maxDumped = 200
	for _, tc := range hookCases {
		runBeside := func(t *testing.T, service func(end <-chan struct{})) {
			serviceEnd, hookEnd := make(chan struct{}), make(chan struct{})
			defer close(serviceEnd)
			endHook := sync.OnceFunc(func() { close(hookEnd) })
			defer endHook()
			go service(serviceEnd)

			app := NewApplication()
			app.Include(tc.hook)
			w := watchIn(t, app, func() { tc.hook(hookEnd) })
			synctest.Wait() // the short-lived parents exit before the first dump
			if tc.awaited {
				if got := staysOpen(t, w); got.Function == "" {
					t.Error("the watch names no goroutine")
				}
				endHook()
			}
			endsSoon(t, w)
		}
		for name, service := range services {
			t.Run(tc.name+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { runBeside(t, service) })
			})
		}
		t.Run(tc.name+"/large", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				growLarge(t)
				runBeside(t, services["traced WebSockets"])
			})
		})
	}
}

// endsSoon fails unless the watch is done within a second of virtual time.
func endsSoon(t *testing.T, w *Watch) {
	t.Helper()
	for range time.Second / Interval {
		synctest.Wait()
		if _, done := checkNow(w); done {
			return
		}
		<-time.After(Interval)
	}
	t.Fatalf("the watch still waits for %+v", w.awaited)
}

// The second call begins while the goroutine of the first one runs, and outlasts it.
func TestAnEarlierCallHidesNoGoroutineOfALaterOne(t *testing.T) {
	for size, grow := range map[string]func(*testing.T){"small": func(*testing.T) {}, "large": growLarge} {
		t.Run(size, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				grow(t)
				app := NewApplication()
				call := func(end chan struct{}) *Watch {
					defer synctest.Wait()
					return watchIn(t, app, func() { go startTracedCopy(end) })
				}
				firstEnd, secondEnd := make(chan struct{}), make(chan struct{})
				first := call(firstEnd)
				staysOpen(t, first)
				second := call(secondEnd)
				close(firstEnd)
				endsSoon(t, first)
				staysOpen(t, second)
				close(secondEnd)
				endsSoon(t, second)
			})
		})
	}
}
