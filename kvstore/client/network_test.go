package client

import (
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// fakeNetwork has fake nodes in memory, for tests that wait for timeouts on virtual time.
type fakeNetwork struct {
	t             *testing.T
	nodes, caller *memnet.Host
}

func newFakeNetwork(t *testing.T) *fakeNetwork {
	network := memnet.ForTest(t)
	return &fakeNetwork{t: t, nodes: network.Attach("node"), caller: network.Attach("caller")}
}

func (n *fakeNetwork) client(cfg Config) *Client {
	cfg.Dial = n.caller.DialContext
	return newClientWith(n.t, cfg)
}

func (n *fakeNetwork) listen() net.Listener {
	l, err := n.nodes.Listen("tcp", "node:0")
	if err != nil {
		n.t.Fatal(err)
	}
	return l
}

// serve returns the address of a server with the handler.
func (n *fakeNetwork) serve(handler http.Handler) string {
	l := n.listen()
	go func() { _ = http.Serve(l, handler) }() // it ends with the network
	return l.Addr().String()
}

// node is like fakeNode.
func (n *fakeNetwork) node(serve func(w http.ResponseWriter, r *http.Request, nth int64)) (addr string, requests *atomic.Int64) {
	handler, requests := liveNode(serve)
	return n.serve(handler), requests
}

// dead returns an address that refuses connections.
func (n *fakeNetwork) dead() string {
	l := n.listen()
	defer l.Close()
	return l.Addr().String()
}

// frozen returns an address that accepts connections and never responds, like that of a
// stopped process.
func (n *fakeNetwork) frozen() string { return n.listen().Addr().String() }
