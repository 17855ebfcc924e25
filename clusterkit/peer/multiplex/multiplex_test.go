package multiplex_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer/multiplex"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

const addr = "node:80"

// world is a caller and a node. The node's route /wait returns the question when release is closed.
type world struct {
	t       *testing.T
	network *memnet.Network
	server  *multiplex.Server
	pool    *multiplex.Pool
	release chan struct{}
	// dials counts the connections, and waiting the handlers of /wait.
	dials, waiting atomic.Int64
}

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, network: memnet.ForTest(t), release: make(chan struct{})}
		routes := http.NewServeMux()
		routes.HandleFunc("POST /wait", w.wait)
		routes.HandleFunc("POST /echo", func(out http.ResponseWriter, r *http.Request) { _, _ = io.Copy(out, r.Body) })
		routes.HandleFunc("POST /panic", func(http.ResponseWriter, *http.Request) { panic("broken") })
		w.server = multiplex.NewServer(routes)
		listener, err := w.network.Attach("node").Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = http.Serve(listener, w.server) }() // it ends with the network

		caller := w.network.Attach("caller")
		w.pool = multiplex.NewPool(func(ctx context.Context, network, address string) (net.Conn, error) {
			w.dials.Add(1)
			return caller.DialContext(ctx, network, address)
		})
		defer w.pool.Close()
		test(w)
	})
}

func (w *world) wait(out http.ResponseWriter, r *http.Request) {
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	multiplex.Acknowledge(r.Context())
	select {
	case <-w.release:
		_, _ = io.Copy(out, r.Body)
	case <-r.Context().Done():
		out.WriteHeader(http.StatusServiceUnavailable)
	}
}

type result struct {
	multiplex.Answer
	sent bool
	err  error
}

// begin makes a call in the background.
func (w *world) begin(ctx context.Context, path string, o multiplex.Options) <-chan result {
	done := make(chan result, 1)
	go func() {
		a, sent, err := w.pool.Call(ctx, addr, path, []byte("question"), o)
		done <- result{a, sent, err}
	}()
	return done
}

// wantWaiting checks the number of handlers after a time.
func (w *world) wantWaiting(want int64, after time.Duration) {
	w.t.Helper()
	<-time.After(after)
	synctest.Wait()
	if got := w.waiting.Load(); got != want {
		w.t.Fatalf("%d handlers wait, want %d", got, want)
	}
}

const soon = 10 * time.Millisecond

func always() bool { return true }

func TestThousandsOfCallsWaitOnOneConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		const calls = 2000
		var calling sync.WaitGroup
		for i := range calls {
			calling.Go(func() {
				a, _, err := w.pool.Call(w.t.Context(), addr, "/wait", []byte(strconv.Itoa(i)), multiplex.Options{})
				if err != nil || string(a.Body) != strconv.Itoa(i) {
					w.t.Errorf("call %d got %q, %v", i, a.Body, err)
				}
			})
		}
		w.wantWaiting(calls, 2*time.Minute)

		large := bytes.Repeat([]byte("x"), 1<<20)
		if a, _, err := w.pool.Call(w.t.Context(), addr, "/echo", large, multiplex.Options{}); !bytes.Equal(a.Body, large) {
			w.t.Errorf("a large call got %d bytes, %v", len(a.Body), err)
		}
		if got := <-w.begin(w.t.Context(), "/panic", multiplex.Options{}); got.Status != http.StatusInternalServerError {
			w.t.Errorf("a call whose handler panics got %+v", got)
		}
		close(w.release)
		calling.Wait()
		if w.dials.Load() != 1 {
			w.t.Errorf("the calls took %d connections", w.dials.Load())
		}
	})
}

func TestDeferredMessagesLeaveWithTheNextOneOrAHeartbeat(t *testing.T) {
	inWorld(t, func(w *world) {
		var acknowledged atomic.Bool
		withdrawn := make(chan struct{})
		options := multiplex.Options{
			Deferred:         true,
			Withdrawn:        withdrawn,
			DefersWithdrawal: always,
			OnAcknowledged:   func() { acknowledged.Store(true) },
		}
		deferred := w.begin(w.t.Context(), "/wait", options)
		w.wantWaiting(0, soon)

		ctx, cancel := context.WithCancel(w.t.Context())
		urgent := w.begin(ctx, "/wait", multiplex.Options{})
		w.wantWaiting(2, soon)
		cancel()
		w.wantWaiting(1, soon)
		if got := <-urgent; got.err == nil || !got.sent {
			w.t.Errorf("a cancelled call got %+v", got)
		}

		close(withdrawn)
		w.wantWaiting(1, soon)
		w.wantWaiting(0, 500*time.Millisecond)
		if got := <-deferred; got.Status != http.StatusServiceUnavailable || !acknowledged.Load() {
			w.t.Errorf("a withdrawn call got %+v, and acknowledged is %t", got, acknowledged.Load())
		}
	})
}

func TestAWithdrawnCallStillGetsAnAnswerThatWasOnItsWay(t *testing.T) {
	inWorld(t, func(w *world) {
		withdrawn := make(chan struct{})
		done := w.begin(w.t.Context(), "/wait", multiplex.Options{Withdrawn: withdrawn, DefersWithdrawal: always})
		w.wantWaiting(1, soon)
		close(withdrawn)
		w.wantWaiting(1, soon)
		close(w.release)
		if got := <-done; got.Status != http.StatusOK {
			w.t.Errorf("got %+v", got)
		}
	})
}

func TestSilenceEndsTheCallsOnBothSides(t *testing.T) {
	inWorld(t, func(w *world) {
		done := w.begin(w.t.Context(), "/wait", multiplex.Options{})
		w.wantWaiting(1, soon)
		w.network.Cut("caller", "node")
		w.network.Cut("node", "caller")
		w.wantWaiting(1, 3*time.Second)
		if got := <-w.begin(w.t.Context(), "/echo", multiplex.Options{}); got.err == nil || got.sent {
			w.t.Errorf("a new call on the silent connection got %+v", got)
		}
		w.wantWaiting(0, 3*time.Second)
		if got := <-done; got.err == nil || !got.sent {
			w.t.Errorf("the waiting call got %+v", got)
		}

		w.network.Heal()
		if got := <-w.begin(w.t.Context(), "/echo", multiplex.Options{}); got.Status != http.StatusOK {
			w.t.Errorf("after the cut, a call got %+v", got)
		}
	})
}

func TestShutdownLetsTheLastAnswersLeave(t *testing.T) {
	inWorld(t, func(w *world) {
		done := w.begin(w.t.Context(), "/wait", multiplex.Options{})
		w.wantWaiting(1, soon)
		time.AfterFunc(time.Second, func() { close(w.release) })
		w.server.Shutdown(w.t.Context())
		if got := <-done; string(got.Body) != "question" {
			w.t.Errorf("got %+v", got)
		}
		w.wantWaiting(0, soon)
		if got := <-w.begin(w.t.Context(), "/echo", multiplex.Options{}); got.err == nil || got.sent {
			w.t.Errorf("a later call got %+v", got)
		}
	})
}
