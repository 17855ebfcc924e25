package control

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func TestMovesOverHTTPSayWhyTheyWait(t *testing.T) {
	ck := newStopped(t)
	ck.node.State.Set(statetest.Apply(t, statetest.Planned(t), state.Pause{Paused: true}))
	got := serve(t, ck, httptest.NewRequest(http.MethodGet, "/moves", nil))
	moves := got.Body["moves"].([]any)
	if len(moves) == 0 || got.Body["paused"] != true || moves[0].(map[string]any)["waiting"] != "moves are paused" {
		t.Errorf("%v", got.Body)
	}
}

// TestErrorsBecomeAnswers checks that each error has one status and one code,
// however it is wrapped.
func TestErrorsBecomeAnswers(t *testing.T) {
	for _, tt := range []struct {
		err    error
		status int
		code   fault.Code
	}{
		{fault.ErrRefused, 409, "refused"},
		{fault.ErrNoNode, 404, "unknown_node"},
		{fault.ErrNoPartition, 404, "unknown_partition"},
		{fault.ErrBadRequest, 400, "bad_request"},
		{fault.ErrStale, 409, "stale"},
		{fault.ErrJoinRefused, 409, "join_refused"},
		{lease.NodeIDInUse{Lease: time.Second}, 409, "node_id_in_use"},
		{httpapi.NoClusterError{Founder: "n/s"}, 503, "no_cluster"},
		{fault.ErrNotReady, 503, "no_cluster"},
		{fault.ErrNoLeader, 503, "no_leader"},
		{fmt.Errorf("%w: %w", fault.ErrNoLeader, context.DeadlineExceeded), 503, "no_leader"},
		{fault.ErrStopped, 503, "stopped"},
		{fmt.Errorf("%w: %w", fault.ErrNoLeader, fault.ErrStopped), 503, "stopped"},
		{httpapi.FailedProbe{}, 503, "not_ready"},
		{fault.ErrUnknown, 504, "unknown"},
		{fmt.Errorf("%w: %w", fault.ErrUnknown, context.Canceled), 504, "unknown"},
		{fault.FromCode("a code of a later version", "why"), 504, "unknown"},
		{errors.New("any other"), 504, "unknown"},
		{httpapi.Error{Code: fault.CodeForbidden, Message: ""}, 403, "forbidden"},
	} {
		for _, err := range []error{tt.err, fmt.Errorf("operation: %w", tt.err)} {
			status, body := httpapi.AnswerTo(err)
			if status != tt.status || body.Error.Code != tt.code || body.Error.Message != err.Error() {
				t.Errorf("%v: %d %+v, want %d %s", err, status, body, tt.status, tt.code)
			}
		}
	}
	for _, err := range []error{fault.ErrNoNode, fault.ErrNoPartition, fault.ErrBadRequest} {
		if crossed := fault.FromCode(fault.CodeOf(err), "why"); !errors.Is(crossed, err) || !errors.Is(crossed, fault.ErrRefused) {
			t.Errorf("%v is %v after it has crossed the wire", err, crossed)
		}
	}
}

func TestMethodsThatAPathHasNot(t *testing.T) {
	ck := newStopped(t)
	for _, tt := range []struct{ method, path, allow string }{
		{"POST", "/cluster", "GET, HEAD"},
		{"DELETE", "/nodes/node-1/drain", "POST"},
		{"POST", "/nodes/node-1", "GET, HEAD, DELETE"},
		{"PATCH", "/metadata/key", "GET, HEAD, PUT, DELETE"},
		{"OPTIONS", "/cluster/leave", "POST"},
		{"GET", "/moves/plan", "POST"},
	} {
		got := serve(t, ck, httptest.NewRequest(tt.method, tt.path, nil))
		if got.Status != http.StatusMethodNotAllowed || got.Header.Get("Allow") != tt.allow || got.Code() != "method_not_allowed" {
			t.Errorf("%s %s: %d %v, Allow %q, want %q", tt.method, tt.path, got.Status, got.Body, got.Header.Get("Allow"), tt.allow)
		}
	}
}

// TestLargeBodiesAreNotRead checks that a body that is too large is refused
// unread. If its length is unknown, it is read only up to the limit.
func TestLargeBodiesAreNotRead(t *testing.T) {
	ck := newStopped(t)
	for _, announced := range []bool{true, false} {
		endless := &countingReader{}
		req := httptest.NewRequest(http.MethodPut, "/cluster/replication-factor", endless)
		req.ContentLength = -1
		most := int64(httpapi.MaxBody + 64<<10)
		if announced {
			req.ContentLength, most = httpapi.MaxBody+1, 0
		}
		if got := serve(t, ck, req); got.Status != http.StatusRequestEntityTooLarge || endless.read > most {
			t.Errorf("announced %v: %d after %d bytes", announced, got.Status, endless.read)
		}
	}
}

// countingReader is an endless body that counts the bytes read from it.
type countingReader struct{ read int64 }

func (r *countingReader) Read(p []byte) (int, error) {
	r.read += int64(len(p))
	return len(p), nil
}

// TestPagesOfOtherSitesChangeNothing checks requests from web pages of other
// sites. A browser on the operator's machine can reach a node that listens on
// loopback.
func TestPagesOfOtherSitesChangeNothing(t *testing.T) {
	ck := newStopped(t)
	for _, tt := range []struct {
		name, method, path string
		header             []string
		refused            bool
	}{
		{"curl", "POST", "/moves/pause", nil, false},
		{"a form elsewhere", "POST", "/moves/pause", []string{"Origin", "http://evil.example", "Sec-Fetch-Site", "cross-site"}, true},
		{"another port of this host", "POST", "/moves/pause", []string{"Sec-Fetch-Site", "same-site"}, true},
		{"an old browser", "POST", "/moves/pause", []string{"Origin", "http://evil.example"}, true},
		{"a page without an origin", "POST", "/moves/pause", []string{"Origin", "null"}, true},
		{"a page of the node's own address", "POST", "/moves/pause", []string{"Origin", "http://example.com", "Sec-Fetch-Site", "same-origin"}, false},
		{"a deletion", "DELETE", "/nodes/node-1", []string{"Origin", "http://evil.example"}, true},
		{"a join", "POST", "/cluster/join", []string{"Origin", "http://evil.example"}, true},
		{"a look", "GET", "/health", []string{"Origin", "http://evil.example"}, false},
	} {
		req := httptest.NewRequest(tt.method, tt.path, nil)
		for i := 0; i < len(tt.header); i += 2 {
			req.Header.Set(tt.header[i], tt.header[i+1])
		}
		got := serve(t, ck, req)
		if refused := got.Status == http.StatusForbidden && got.Code() == "forbidden"; refused != tt.refused {
			t.Errorf("%s: %d %v, want a refusal: %v", tt.name, got.Status, got.Body, tt.refused)
		}
		if slices.Contains(tt.header, "http://evil.example") && got.Header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: the page may read the answer", tt.name)
		}
	}
}

// FuzzBodies checks that every body gets a response that openapi.json
// describes.
func FuzzBodies(f *testing.F) {
	paths := []struct{ method, path string }{
		{"PUT", "/nodes/node-1/weight"},
		{"PUT", "/cluster/replication-factor"},
		{"PUT", "/cluster/min-in-sync"},
		{"PUT", "/cluster/min-epoch"},
		{"POST", "/partitions/partition-0/accept-data-loss"},
		{"POST", "/partitions/partition-0/move"},
		{"POST", "/moves/cancel"},
		{"POST", "/moves/plan"},
		{"PUT", "/metadata/key"},
		{"POST", "/cluster/join"},
	}
	for i, body := range []string{`{"weight":2}`, `{"replication_factor":3}`, `{"node":"node-1","epoch":7}`, `{"partitions":["partition-5"]}`, `{"weights":{"a":1}}`, `{"value":"x"}`, `{"node_id":"a"}`} {
		f.Add(i, []byte(body))
	}
	ck, err := New(Options{NodeID: "node-1", HTTPAddr: ":0", RaftAddr: "127.0.0.1:0", DataDir: f.TempDir(), Bootstrap: true, Logger: quiet})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = ck.Stop() })
	f.Fuzz(func(t *testing.T, which int, body []byte) {
		to := paths[uint(which)%uint(len(paths))]
		got := serve(t, ck, httptest.NewRequest(to.method, to.path, io.NopCloser(strings.NewReader(string(body)))))
		if got.Status != http.StatusBadRequest && got.Status != http.StatusServiceUnavailable {
			t.Errorf("%s %s %q: %d %v", to.method, to.path, body, got.Status, got.Body)
		}
	})
}
