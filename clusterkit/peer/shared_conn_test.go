package peer_test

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

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

const nodeAddr = "node:80"

// world is a caller and a node. The node's route /wait returns the question when release is closed.
type world struct {
	t       *testing.T
	network *memnet.Network
	server  *peer.SharedServer
	client  *peer.Client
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
		w.server = peer.NewSharedServer(routes)
		listener, err := w.network.Attach("node").Listen("tcp", nodeAddr)
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = http.Serve(listener, w.server) }() // it ends with the network

		caller := w.network.Attach("caller")
		w.client = peer.NewClient(func(ctx context.Context, network, address string) (net.Conn, error) {
			w.dials.Add(1)
			return caller.DialContext(ctx, network, address)
		}, nil)
		defer w.client.Close()
		test(w)
	})
}

func (w *world) wait(out http.ResponseWriter, r *http.Request) {
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	peer.Acknowledge(r.Context())
	select {
	case <-w.release:
		_, _ = io.Copy(out, r.Body)
	case <-r.Context().Done():
		out.WriteHeader(http.StatusServiceUnavailable)
	}
}

type result struct {
	body []byte
	err  error
}

// call makes a call in the lane Shared.
func (w *world) call(ctx context.Context, path string, question []byte, o peer.WaitOptions) result {
	endpoint := peer.Endpoint[[]byte, []byte]{
		Method:         http.MethodPost,
		Path:           path,
		Question:       peer.Bytes(),
		Answer:         peer.Bytes(),
		MaxAnswerBytes: 1 << 20,
		Lane:           peer.Shared,
	}
	body, err := endpoint.CallWith(ctx, w.client, nodeAddr, question, o)
	return result{body, err}
}

// begin makes a call in the background.
func (w *world) begin(ctx context.Context, path string, o peer.WaitOptions) <-chan result {
	done := make(chan result, 1)
	go func() { done <- w.call(ctx, path, []byte("question"), o) }()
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
				got := w.call(w.t.Context(), "/wait", []byte(strconv.Itoa(i)), peer.WaitOptions{})
				if got.err != nil || string(got.body) != strconv.Itoa(i) {
					w.t.Errorf("call %d got %q, %v", i, got.body, got.err)
				}
			})
		}
		w.wantWaiting(calls, 2*time.Minute)

		large := bytes.Repeat([]byte("x"), 1<<20)
		if got := w.call(w.t.Context(), "/echo", large, peer.WaitOptions{}); !bytes.Equal(got.body, large) {
			w.t.Errorf("a large call got %d bytes, %v", len(got.body), got.err)
		}
		if got := <-w.begin(w.t.Context(), "/panic", peer.WaitOptions{}); peer.StatusOf(got.err) != http.StatusInternalServerError {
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
		options := peer.WaitOptions{
			Deferred:         true,
			Withdrawn:        withdrawn,
			DefersWithdrawal: always,
			OnAcknowledged:   func() { acknowledged.Store(true) },
		}
		deferred := w.begin(w.t.Context(), "/wait", options)
		w.wantWaiting(0, soon)

		ctx, cancel := context.WithCancel(w.t.Context())
		urgent := w.begin(ctx, "/wait", peer.WaitOptions{})
		w.wantWaiting(2, soon)
		cancel()
		w.wantWaiting(1, soon)
		if got := <-urgent; outcome(got.err) != "unknown" {
			w.t.Errorf("a cancelled call got %+v", got)
		}

		close(withdrawn)
		w.wantWaiting(1, soon)
		w.wantWaiting(0, 500*time.Millisecond)
		if got := <-deferred; peer.StatusOf(got.err) != http.StatusServiceUnavailable || !acknowledged.Load() {
			w.t.Errorf("a withdrawn call got %+v, and acknowledged is %t", got, acknowledged.Load())
		}
	})
}

func TestAWithdrawnCallStillGetsAnAnswerThatWasOnItsWay(t *testing.T) {
	inWorld(t, func(w *world) {
		withdrawn := make(chan struct{})
		done := w.begin(w.t.Context(), "/wait", peer.WaitOptions{Withdrawn: withdrawn, DefersWithdrawal: always})
		w.wantWaiting(1, soon)
		close(withdrawn)
		w.wantWaiting(1, soon)
		close(w.release)
		if got := <-done; got.err != nil {
			w.t.Errorf("got %+v", got)
		}
	})
}

func TestSilenceEndsTheCallsOnBothSides(t *testing.T) {
	inWorld(t, func(w *world) {
		done := w.begin(w.t.Context(), "/wait", peer.WaitOptions{})
		w.wantWaiting(1, soon)
		w.network.Cut("caller", "node")
		w.network.Cut("node", "caller")
		w.wantWaiting(1, 3*time.Second)
		if got := <-w.begin(w.t.Context(), "/echo", peer.WaitOptions{}); outcome(got.err) != "not executed" {
			w.t.Errorf("a new call on the silent connection got %+v", got)
		}
		w.wantWaiting(0, 3*time.Second)
		if got := <-done; outcome(got.err) != "unknown" {
			w.t.Errorf("the waiting call got %+v", got)
		}

		w.network.Heal()
		if got := <-w.begin(w.t.Context(), "/echo", peer.WaitOptions{}); got.err != nil {
			w.t.Errorf("after the cut, a call got %+v", got)
		}
	})
}

func TestShutdownLetsTheLastAnswersLeave(t *testing.T) {
	inWorld(t, func(w *world) {
		done := w.begin(w.t.Context(), "/wait", peer.WaitOptions{})
		w.wantWaiting(1, soon)
		time.AfterFunc(time.Second, func() { close(w.release) })
		w.server.Shutdown(w.t.Context())
		if got := <-done; string(got.body) != "question" {
			w.t.Errorf("got %+v", got)
		}
		w.wantWaiting(0, soon)
		if got := <-w.begin(w.t.Context(), "/echo", peer.WaitOptions{}); outcome(got.err) != "not executed" {
			w.t.Errorf("a later call got %+v", got)
		}
	})
}
