package peer_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

type textEndpoint = peer.Endpoint[string, string]

func newEndpoint() *textEndpoint {
	return &textEndpoint{Method: http.MethodPost, Path: "/echo", Question: peer.JSON[string](), Answer: peer.JSON[string]()}
}

func echo(_ context.Context, text string) (string, error) { return text, nil }

func cluster(uuid string) func() string { return func() string { return uuid } }

// start runs a server in a new network, and returns its address and a client of the cluster "ours".
func start(t *testing.T, handler http.Handler) (*peer.Client, string) {
	const addr = "node:80"
	network := memnet.ForTest(t)
	listener, err := network.Attach("node").Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = http.Serve(listener, handler) }() // it ends with the network
	client := peer.NewClient(network.Attach("caller").DialContext, cluster("ours"))
	t.Cleanup(client.Close)
	return client, addr
}

// outcome names the kind of an error. It is "" for none, and has two names if it is ambiguous.
func outcome(err error) (kind string) {
	if errors.As(err, new(*peer.NotExecuted)) {
		kind += "not executed"
	}
	if errors.Is(err, peer.ErrOutcomeUnknown) {
		kind += "unknown"
	}
	if peer.StatusOf(err) != 0 {
		kind += "refused"
	}
	return kind
}

func TestQuestionAndAnswerArriveInEachEncoding(t *testing.T) {
	inURL := newEndpoint()
	inURL.Path = "/echo/{text}"
	inURL.Question = peer.Encoding[string]{}
	inURL.URL = func(text string) string { return "/echo/" + text }
	inURL.ParseURL = func(r *http.Request) (string, error) { return r.PathValue("text"), nil }
	gob := newEndpoint()
	gob.Question = peer.Gob[string]()
	gob.Answer = peer.Gob[string]()

	for name, endpoint := range map[string]*textEndpoint{"JSON": newEndpoint(), "gob": gob, "URL": inURL} {
		mux := http.NewServeMux()
		mux.Handle(endpoint.Pattern(), endpoint.Serve(echo))
		client, addr := start(t, mux)
		if got, err := endpoint.Call(t.Context(), client, addr, "hello"); got != "hello" || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestCallThatWasNotSentIsNotExecuted(t *testing.T) {
	errDial := errors.New("another node answers there")
	client := peer.NewClient(func(context.Context, string, string) (net.Conn, error) { return nil, errDial }, cluster("ours"))
	_, err := newEndpoint().Call(t.Context(), client, "node:1", "hello")
	if outcome(err) != "not executed" || !errors.Is(err, errDial) {
		t.Errorf("got %q: %v", outcome(err), err)
	}
}

func TestCallWithoutUsableAnswerIsUnknownUnlessItOnlyReads(t *testing.T) {
	for _, tc := range []struct {
		name    string
		timeout time.Duration
		handler http.HandlerFunc
		cause   error
	}{
		{name: "disconnect", handler: func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, cause: io.EOF},
		{name: "timeout", timeout: 200 * time.Millisecond, cause: context.DeadlineExceeded, handler: func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		}},
		{name: "cut short", cause: io.ErrUnexpectedEOF, handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			io.WriteString(w, `"hello"`)
		}},
		{name: "too large", cause: peer.ErrTooLarge, handler: func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `"hello"`+strings.Repeat(" ", peer.DefaultMaxBytes))
		}},
		{name: "malformed", cause: peer.ErrMalformed, handler: func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "<html>")
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, addr := start(t, tc.handler)
				for readOnly, want := range map[bool]string{false: "unknown", true: "not executed"} {
					endpoint := newEndpoint()
					endpoint.Timeout = tc.timeout
					endpoint.ReadOnly = readOnly
					_, err := endpoint.Call(t.Context(), client, addr, "hello")
					if outcome(err) != want || !errors.Is(err, tc.cause) {
						t.Errorf("got %q, want %q: %v", outcome(err), want, err)
					}
				}
			})
		})
	}
}

func TestLimitsAreExact(t *testing.T) {
	endpoint := peer.Endpoint[[]byte, []byte]{
		Method:           http.MethodPost,
		Path:             "/echo",
		Question:         peer.Bytes(),
		Answer:           peer.Bytes(),
		MaxQuestionBytes: 5,
		MaxAnswerBytes:   100,
	}
	client, addr := start(t, endpoint.Serve(func(_ context.Context, question []byte) ([]byte, error) {
		return make([]byte, 96+len(question)), nil
	}))
	for size, want := range map[int]string{4: "", 5: "unknown", 6: "refused"} {
		if _, err := endpoint.Call(t.Context(), client, addr, make([]byte, size)); outcome(err) != want {
			t.Errorf("a question of %d bytes: got %q, want %q: %v", size, outcome(err), want, err)
		}
	}
}

func TestALongAnswerMustOnlyKeepArriving(t *testing.T) {
	for pause, want := range map[time.Duration]string{600 * time.Millisecond: "", 2 * time.Second: "unknown"} {
		synctest.Test(t, func(t *testing.T) {
			endpoint := peer.Endpoint[[]byte, []byte]{
				Method:     http.MethodPost,
				Path:       "/long",
				Answer:     peer.Bytes(),
				Timeout:    time.Second,
				LongAnswer: true,
			}
			client, addr := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for range 5 {
					w.Write([]byte("part"))
					_ = http.NewResponseController(w).Flush()
					_ = sleep.For(r.Context(), pause)
				}
			}))
			if _, err := endpoint.Call(t.Context(), client, addr, nil); outcome(err) != want {
				t.Errorf("pauses of %v: got %q, want %q: %v", pause, outcome(err), want, err)
			}
		})
	}
}

func TestErrorsCrossTheWire(t *testing.T) {
	fail := func(_ context.Context, text string) (string, error) {
		if text == "gone" {
			return "", peer.Refuse(http.StatusGone, text)
		}
		return "", errors.New(text)
	}
	endpoint := newEndpoint()
	client, addr := start(t, endpoint.Serve(fail))
	for text, status := range map[string]int{"gone": http.StatusGone, "other": http.StatusServiceUnavailable} {
		_, err := endpoint.Call(t.Context(), client, addr, text)
		if peer.StatusOf(err) != status || err.Error() != text {
			t.Errorf("Call: got %d %v, want %d %s", peer.StatusOf(err), err, status, text)
		}
		_, err = endpoint.Open(t.Context(), client, addr, text)
		if peer.StatusOf(err) != status || err.Error() != text {
			t.Errorf("Open: got %d %v, want %d %s", peer.StatusOf(err), err, status, text)
		}
	}

	custom := newEndpoint()
	custom.EncodeError = func(w http.ResponseWriter, _ error) { w.WriteHeader(http.StatusTeapot) }
	custom.DecodeError = func(r *peer.Refusal) error { return errors.New("decoded " + r.StatusLine()) }
	client, addr = start(t, custom.Serve(fail))
	if _, err := custom.Call(t.Context(), client, addr, "other"); err == nil || err.Error() != "decoded 418 I'm a teapot" {
		t.Errorf("got %v", err)
	}
}

func TestSameClusterRefusesOtherClusters(t *testing.T) {
	endpoint := newEndpoint()
	for local, want := range map[string]int{"ours": 0, "theirs": http.StatusForbidden, "": http.StatusForbidden} {
		client, addr := start(t, peer.SameCluster(cluster(local), endpoint.Serve(echo)))
		if _, err := endpoint.Call(t.Context(), client, addr, "hello"); peer.StatusOf(err) != want {
			t.Errorf("a node of cluster %q: got %v, want status %d", local, err, want)
		}
	}
}

// Lanes that shared a connection would also share their limit.
func TestLanesShareNoConnection(t *testing.T) {
	endpoint := newEndpoint()
	client, addr := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, `"`+r.RemoteAddr+`"`)
	}))
	used := map[string]bool{}
	for _, lane := range []peer.Lane{peer.Short, peer.Control, peer.Long, peer.Bulk, peer.Stream} {
		endpoint.Lane = lane
		conn, err := endpoint.Call(t.Context(), client, addr, "")
		if err != nil || used[conn] {
			t.Errorf("lane %d: connection %s, %v", lane, conn, err)
		}
		used[conn] = true
	}
}

func TestAskAllAsksAtOnceAndKeepsTheOrder(t *testing.T) {
	nodes := []topology.Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}
	errDown := errors.New("down")
	var begun sync.WaitGroup
	begun.Add(len(nodes))
	got := peer.AskAll(t.Context(), nodes, func(_ context.Context, n *topology.Node) (string, error) {
		begun.Done()
		begun.Wait()
		if n.ID == "b" {
			return "", errDown
		}
		return "from " + n.ID, nil
	})
	want := []peer.Result[string]{{Node: &nodes[0], Answer: "from a"}, {Node: &nodes[1], Err: errDown}, {Node: &nodes[2], Answer: "from c"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachPrimaryIsAskedOnceForItsPartitions(t *testing.T) {
	m := &topology.Map{
		Nodes:      []topology.Node{{ID: "a"}, {ID: "b"}},
		Partitions: []topology.Partition{{Primary: "b"}, {}, {Primary: "a"}, {Primary: "b"}},
	}
	shares, unled := peer.ByPrimary(m, []int{0, 1, 2, 3}, func(partition int) int { return partition })
	got := peer.AskPrimaries(t.Context(), shares, func(_ context.Context, s peer.Share[int]) ([]int, error) { return s.Items, nil })
	want := []peer.Result[[]int]{{Node: &m.Nodes[1], Answer: []int{0, 3}}, {Node: &m.Nodes[0], Answer: []int{2}}}
	if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(unled, []int{1}) {
		t.Errorf("got %v and %v, want %v and [1]", got, unled, want)
	}
}
