package control

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// The tests inside this package cannot import clustertest. They are about single nodes, or about
// nodes that have no cluster yet. Tests of whole clusters are in internal/test/clusters.

// optionsOn returns the options of a node on a new host of a network in memory. node-1 creates
// the cluster, and the others join it. To restart a node, use its options again.
func optionsOn(t *testing.T, network *memnet.Network, id string) Options {
	t.Helper()
	o := Options{
		NodeID:   id,
		HTTPAddr: id + ":8080",
		RaftAddr: id + ":9001",
		DataDir:  testdisk.TempDir(t),
		Logger:   slog.New(slog.NewTextHandler(t.Output(), nil)),
		Network:  network.Attach(id),
		Clock:    goClock{time.Now()},
	}
	if id == "node-1" {
		o.Bootstrap = true
	} else {
		o.JoinAddr = "node-1:8080"
	}
	return o
}

// aloneOptions returns the options of a node that has a network to itself.
func aloneOptions(t *testing.T) Options {
	t.Helper()
	return optionsOn(t, memnet.ForTest(t), "node-1")
}

// goClock follows Go's clock, and so the virtual time of a bubble.
type goClock struct{ start time.Time }

func (c goClock) Now() time.Duration { return time.Since(c.start) }

// newNode creates a node, which is stopped at the end of the test.
func newNode(t *testing.T, o Options) *Plane {
	t.Helper()
	ck, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ck.Stop() })
	return ck
}

// newStopped returns a node that was not started.
func newStopped(t *testing.T) *Plane {
	t.Helper()
	ck := newNode(t, aloneOptions(t))
	t.Cleanup(func() { stop(t, ck) })
	return ck
}

// start starts a node without waiting for other nodes, and returns it.
func start(t *testing.T, ck *Plane) *Plane {
	t.Helper()
	if err := ck.StartInBackground(); err != nil {
		t.Fatal(err)
	}
	return ck
}

// startReady starts a node, and returns when it is ready.
func startReady(t *testing.T, o Options) *Plane {
	t.Helper()
	ck := start(t, newNode(t, o))
	ready(t, ck)
	return ck
}

// ready fails the test unless [Plane.Ready] succeeds on all nodes.
func ready(t *testing.T, nodes ...*Plane) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
	defer cancel()
	for _, ck := range nodes {
		if err := ck.Ready(ctx); err != nil {
			t.Fatalf("%s is not ready: %v", ck.GetMyNodeID(), err)
		}
	}
}

// stop stops a node, and fails the test if the node does not stop.
func stop(t *testing.T, ck *Plane) {
	t.Helper()
	if err := ck.Stop(); err != nil {
		t.Errorf("%s: stop: %v", ck.GetMyNodeID(), err)
	}
}

// abort ends a node like kill -9, without a message to the others.
func abort(t *testing.T, ck *Plane) {
	t.Helper()
	if err := ck.Abort(t.Context()); err != nil {
		t.Fatalf("%s: abort: %v", ck.GetMyNodeID(), err)
	}
}

var quiet = slog.New(slog.DiscardHandler)

// serve passes a request to a node that may not be listening.
func serve(t *testing.T, ck *Plane, req *http.Request) apitest.Answer {
	t.Helper()
	w := httptest.NewRecorder()
	ck.Handler().ServeHTTP(w, req)
	resp := w.Result()
	defer resp.Body.Close()
	return apitest.ReadAnswer(t, req, resp)
}
