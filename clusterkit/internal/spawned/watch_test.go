package spawned

import (
	"bufio"
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/rpc"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func watch(t *testing.T, f func()) *Watch { return watchIn(t, NewApplication(), f) }

// watchIn watches f with the execution trace, as after an ambiguous call.
func watchIn(t *testing.T, app *Application, f func()) *Watch {
	app.needsTrace.Store(true)
	return run(t, app.Watch(nil), f)
}

// run calls f in a goroutine that starts no others, as the hook runner does.
func run(t *testing.T, w *Watch, f func()) *Watch {
	var call sync.WaitGroup
	call.Go(func() { w.Run(t.Context(), func(context.Context) { f() }) })
	call.Wait()
	t.Cleanup(w.Close)
	return w
}

// checkNow does not wait for the end of the observer's rest.
func checkNow(w *Watch) (Goroutine, bool) {
	w.app.observer.restUntil = time.Time{}
	return w.Check()
}

func awaitDone(t *testing.T, w *Watch) {
	t.Helper()
	await.True(t, "the end of the watch", func() bool {
		_, done := checkNow(w)
		return done
	})
}

// staysOpen checks for longer than idle goroutines need. It returns the last one that was awaited.
func staysOpen(t *testing.T, w *Watch) (last Goroutine) {
	t.Helper()
	for range 5 {
		awaited, done := checkNow(w)
		if done {
			t.Fatal("the watch is done while a goroutine works")
		}
		if awaited.Function != "" {
			last = awaited
		}
		<-time.After(idleTime / 3)
	}
	return last
}

func copyPartitionData(end <-chan struct{}) { <-end }

type pipeline struct{ end <-chan struct{} }

func (p pipeline) Read() { <-p.end }

func recurse(depth int, end <-chan struct{}) {
	if depth > 0 {
		recurse(depth-1, end)
	}
	<-end
}

func TestWorkIsAwaitedAndNamed(t *testing.T) {
	for name, tc := range map[string]struct {
		start func(end chan struct{})
		named string
	}{
		"a go statement":           {func(end chan struct{}) { go copyPartitionData(end) }, "spawned.copyPartitionData"},
		"a goroutine's goroutine":  {func(end chan struct{}) { go func() { go copyPartitionData(end) }() }, "spawned.copyPartitionData"},
		"a method called Read":     {func(end chan struct{}) { new(sync.WaitGroup).Go(pipeline{end}.Read) }, "spawned.pipeline.Read"},
		"a stack that is too deep": {func(end chan struct{}) { go recurse(500, end) }, "spawned.recurse"},
		"an errgroup": {func(end chan struct{}) {
			new(errgroup.Group).Go(func() error { <-end; return nil })
		}, "spawned.TestWorkIsAwaitedAndNamed"},
		"an errgroup that calls only a library": {func(end chan struct{}) {
			var other errgroup.Group
			Detach(func() { other.Go(func() error { <-end; return nil }) })
			new(errgroup.Group).Go(other.Wait)
		}, "errgroup.(*Group).Go"},
		"a go statement that calls only a library": {func(end chan struct{}) {
			r, w := io.Pipe()
			Detach(func() { go func() { <-end; _ = w.Close() }() })
			go bufio.NewScanner(r).Scan()
		}, "bufio.(*Scanner).Scan"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				end := make(chan struct{})
				w := watch(t, func() { tc.start(end) })
				synctest.Wait()
				if got := staysOpen(t, w); !strings.Contains(got.Function, tc.named) || !strings.Contains(got.Line, ".go:") {
					t.Errorf("the goroutine is %+v, want %s", got, tc.named)
				}
				close(end)
				awaitDone(t, w)
			})
		})
	}
}

// os/exec starts the goroutine that collects the output, and no code of the application is in it.
func TestLibraryThatCopiesIsAwaited(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "cat")
	cmd.Stdout = new(strings.Builder)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	w := watch(t, func() { err = cmd.Start() })
	if err != nil {
		t.Fatal(err)
	}
	staysOpen(t, w)
	_ = input.Close()
	awaitDone(t, w)
	_ = cmd.Wait()
}

// Here this package stands for a library that downloads in the background. The test also shows
// that the rules for tasks fit this release of Go.
func TestLibraryInARequestIsAwaited(t *testing.T) {
	for _, name := range []string{"before the answer", "in the body", "in a body of HTTP/2"} {
		t.Run(name, func(t *testing.T) {
			asked, end := make(chan struct{}), make(chan struct{})
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if name != "before the answer" {
					w.(http.Flusher).Flush()
				}
				close(asked)
				<-end
			}))
			server.EnableHTTP2 = strings.HasSuffix(name, "HTTP/2")
			server.StartTLS()
			defer server.Close()
			defer close(end)
			app := NewApplication()
			app.modules["github.com/skshohagmiah/clusterkit"] = false
			w := watchIn(t, app, func() {
				go func() {
					if resp, err := server.Client().Get(server.URL); err == nil {
						defer resp.Body.Close()
						_, _ = resp.Body.Read(make([]byte, 1))
					}
				}()
			})
			<-asked
			staysOpen(t, w)
		})
	}
}

// countingConn is a connection that an application has wrapped.
type countingConn struct {
	net.Conn
	read int
}

func (c *countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read += n
	return n, err
}

type noDatabase struct{ driver.Connector }

func TestIdleLibrariesAreNotAwaited(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	transport := &http.Transport{DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return &countingConn{Conn: conn}, err
	}}
	defer transport.CloseIdleConnections()
	get := func() (reused bool) {
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }})
		req, _ := http.NewRequestWithContext(ctx, http.MethodHead, server.URL, nil)
		resp, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		return reused
	}
	var db *sql.DB
	var client *rpc.Client
	conn, _ := net.Pipe()
	w := watch(t, func() {
		get()
		db = sql.OpenDB(noDatabase{})
		db.SetConnMaxLifetime(time.Hour)
		client = rpc.NewClient(conn)
	})
	defer db.Close()
	defer client.Close()
	if _, done := checkNow(w); done {
		t.Error("one check is enough")
	}
	awaitDone(t, w)
	if !get() {
		t.Error("the connection has not stayed")
	}
}

// A goroutine that sends one request after the other works all the time, even while it runs code
// of the connection.
func TestGoroutineWithManyRequestsWorks(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	copying, stop := context.WithCancel(t.Context())
	defer stop()
	w := watch(t, func() {
		go func() {
			for copying.Err() == nil {
				if resp, err := server.Client().Head(server.URL); err == nil {
					_ = resp.Body.Close()
				}
			}
		}()
	})
	for range 100 {
		if working, _ := checkNow(w); working.Function == "" {
			t.Fatal("a check has missed the goroutine")
		}
	}
	stop()
	awaitDone(t, w)
}

func TestWatchesAreApart(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	working := watch(t, func() { go copyPartitionData(end) })
	detached := watch(t, func() { Detach(func() { go copyPartitionData(end) }) })
	afterDetach := watch(t, func() {
		Detach(func() {})
		go copyPartitionData(end)
	})
	awaitDone(t, detached)
	staysOpen(t, working)
	staysOpen(t, afterDetach)
}

func TestDetachPassesAPanicOn(t *testing.T) {
	defer func() {
		if got := recover(); got != "broken" {
			t.Errorf("recovered %v", got)
		}
	}()
	Detach(func() { panic("broken") })
}
