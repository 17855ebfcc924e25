package binaryconn

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// echoNode answers a request with its first argument. For "wait", it first waits for release.
type echoNode struct {
	pool    *Pool
	release chan struct{}
	served  chan *Served
	ended   chan error
	// hangs makes pings wait for release.
	hangs atomic.Bool
}

func (n *echoNode) Execute(t *task.Task, r *Incoming) {
	arg := r.Commands[0][0]
	if r.Pipelined {
		r.Placed(len(arg))
	}
	if string(arg) == "wait" {
		t.Leave()
		<-n.release
		t.Return()
	}
	r.Respond([]message.Reply{message.Value(arg)}, nil)
}

func (n *echoNode) EndPipeline(*task.Task) { close(n.release) }

func (n *echoNode) Ping(version uint64, _ bool) *Routes {
	if n.hangs.Load() {
		<-n.release
	}
	if version > 0 {
		return nil
	}
	return &Routes{Version: 1, Cluster: "c", Nodes: []Node{{ID: "n", Alive: true}}, Primaries: []int{0}}
}

// fixedCluster is the view of a client that never changes its cluster.
type fixedCluster string

func (c fixedCluster) ClusterUUID() string { return string(c) }

func (fixedCluster) LearnMembers(string, uint64, []string) {}

const nodeAddr = "node:80"

// serve runs a server at nodeAddr in a new network, and returns the host of its clients.
func serve(t *testing.T, handler http.Handler) *memnet.Host {
	t.Helper()
	network := memnet.ForTest(t)
	listener, err := network.Attach("node").Listen("tcp", nodeAddr)
	must(t, err)
	go func() { _ = http.Serve(listener, handler) }() // it ends with the network
	return network.Attach("client")
}

func startNode(t *testing.T) *echoNode {
	t.Helper()
	n := &echoNode{release: make(chan struct{}), served: make(chan *Served, 16), ended: make(chan error, 16)}
	host := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, err := Accept(w, Identity{"c", "n"}); err == nil {
			s := NewServed(conn, admission.New(admission.Config{}))
			n.served <- s
			n.ended <- s.Serve(n)
		}
	}))
	n.pool = &Pool{Dial: host.DialContext, Header: http.Header{}, Membership: fixedCluster("c")}
	t.Cleanup(n.pool.Close)
	return n
}

func (n *echoNode) connect(t *testing.T) (conn *Conn) {
	t.Helper()
	await.True(t, "a connection", func() bool {
		conn, _ = n.pool.Get(nodeAddr)
		return conn != nil
	})
	return conn
}

type sent struct {
	Call
	task *task.Task
	err  error
}

func send(conn *Conn, arg string, o Options) *sent {
	s := &sent{task: task.New()}
	s.err = conn.Send(&s.Call, message.Request{Commands: []message.Args{{[]byte(arg)}}}, o, s.task)
	conn.Kick()
	return s
}

func (s *sent) wait() (string, error) {
	if s.err != nil {
		return "", s.err
	}
	for !s.Done() {
		s.task.Sleep(time.Time{})
	}
	replies, err := s.Response(1)
	if err != nil {
		return "", err
	}
	return string(replies[0].Bytes), nil
}

func (s *sent) want(t *testing.T, want string) {
	t.Helper()
	if got, err := s.wait(); err != nil || got != want {
		t.Errorf("the answer to %.20q is %.20q, %v", want, got, err)
	}
}

func TestEachCallerGetsItsAnswerWhileOneWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		conn := n.connect(t)
		waiting := send(conn, "wait", Options{})
		var callers sync.WaitGroup
		for caller := range 16 {
			callers.Go(func() {
				for i, size := range []int{0, 100, frameBytes - 20, frameBytes, 10, 10 * frameBytes, 10} {
					arg := fmt.Sprint(caller, " ", i, strings.Repeat(string(rune('a'+caller)), size))
					send(conn, arg, Options{}).want(t, arg)
				}
			})
		}
		callers.Wait()
		close(n.release)
		waiting.want(t, "wait")
		if conn.Identity != (Identity{"c", "n"}) {
			t.Errorf("the node is %v", conn.Identity)
		}
		await.True(t, "the routes", func() bool { return n.pool.Routes() != nil })
	})
}

func TestSmallMessagePassesALargeOne(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	w, in := writer{conn: near}, reader{Reader: bufio.NewReader(far), limit: maxRequestBytes}
	large := bytes.Repeat([]byte("large"), 200_000)
	w.add(kindRequest, 1, func(b []byte) []byte { return append(b, large...) })
	w.claim()
	go w.drain()
	if k, _, _, err := in.next(); k != 0 || err != nil {
		t.Fatalf("the first frame is of kind %d, %v", k, err)
	}
	w.add(kindRequest, 2, func(b []byte) []byte { return append(b, "small"...) })
	for frames, complete := 1, false; !complete; frames++ {
		_, id, body, err := in.next()
		must(t, err)
		if id == 2 && (frames > partsAtOnce || string(body) != "small") {
			t.Errorf("%q arrives after %d frames", body, frames)
		}
		if complete = id == 1; complete && !bytes.Equal(body, large) {
			t.Error("the large message has changed")
		}
	}
}

func TestPartsOfAMessageAreBounded(t *testing.T) {
	const tooMany = maxRequestBytes/frameBytes + 1
	for _, test := range []struct {
		flags kind
		size  int
		want  string
	}{
		{inParts | unfinished, 0, "instead of"},
		{inParts | unfinished, frameBytes, "is too large"},
		{unfinished, frameBytes, "is too large"},
	} {
		frames := bytes.Repeat(appendFrame(nil, kindRequest|test.flags, 1, make([]byte, test.size)), tooMany)
		in := reader{Reader: bufio.NewReader(bytes.NewReader(frames)), limit: maxRequestBytes}
		var err error
		for err == nil {
			_, _, _, err = in.next()
		}
		if !strings.Contains(err.Error(), test.want) {
			t.Errorf("the error is %q, want %q", err, test.want)
		}
	}
}

func TestPipelinedRequestIsPlacedBeforeItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := startNode(t).connect(t)
		s := send(conn, "wait", Options{Pipelined: true})
		await.True(t, "its place", func() bool {
			size, placed := s.Placed()
			return placed && size == len("wait")
		})
		conn.EndPipeline()
		conn.Flush()
		s.want(t, "wait")
	})
}

func TestGoodbyeLosesNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		conn := n.connect(t)
		waiting := send(conn, "wait", Options{})
		(<-n.served).Goodbye()
		await.True(t, "the goodbye", func() bool { return !conn.Usable() })
		if _, err := send(conn, "late", Options{}).wait(); !errors.Is(err, ErrNotSent) {
			t.Errorf("a request after it: %v", err)
		}
		close(n.release)
		waiting.want(t, "wait")
		if err := <-n.ended; !errors.Is(err, io.EOF) && !strings.Contains(err.Error(), "reset") {
			t.Errorf("the client should close the connection: %v", err)
		}
		send(n.connect(t), "again", Options{}).want(t, "again")
	})
}

func TestBrokenConnectionLeavesTheOutcomeUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		defer close(n.release)
		waiting := send(n.connect(t), "wait", Options{})
		must(t, (<-n.served).out.conn.Close())
		if _, err := waiting.wait(); !errors.Is(err, ErrLost) {
			t.Errorf("got %v", err)
		}
	})
}

func TestNodeThatHangsGetsNoNewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		conn := n.connect(t)
		waiting := send(conn, "wait", Options{})
		n.hangs.Store(true)
		await.True(t, "the silence", func() bool { return !conn.Usable() })
		close(n.release)
		waiting.want(t, "wait")
	})
}

func TestBadFramesEndTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		part := appendFrame(nil, kindRequest|inParts|unfinished, 1, make([]byte, frameBytes))
		for want, frames := range map[string][]byte{
			"unknown kind":    appendFrame(nil, 63, 1, nil),
			"cut short":       appendFrame(nil, kindRequest, 1, []byte{0}),
			"damaged":         appendFrame(nil, kindRequest, 1, []byte{0, 0, 0, 0, 0, 0, 9}),
			"of 4294967295":   {byte(kindRequest), 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff},
			"of 4227072 byte": bytes.Repeat(part, 1+maxRequestBytes/frameBytes),
		} {
			conn, err := n.pool.Dial(t.Context(), "tcp", nodeAddr)
			must(t, err)
			_, err = handshake(t.Context(), conn, nodeAddr, http.Header{})
			must(t, err)
			_, _ = conn.Write(frames)
			if err := <-n.ended; !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
			must(t, conn.Close())
		}
	})
}

func TestServerWithoutTheProtocolIsNotAskedOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := serve(t, http.NotFoundHandler())
		var dials atomic.Int64
		pool := Pool{Header: http.Header{}, MinPause: time.Hour, MaxPause: time.Hour, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return host.DialContext(ctx, network, addr)
		}}
		refused := func() bool {
			_, err := pool.Get(nodeAddr)
			return strings.Contains(fmt.Sprint(err), "404")
		}
		await.True(t, "the refusal", refused)
		refused()
		if pool.Close(); dials.Load() != 1 {
			t.Errorf("%d dials", dials.Load())
		}
	})
}
