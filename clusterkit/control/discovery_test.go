package control

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// nameServer has the addresses of host names.
type nameServer struct {
	mu    sync.Mutex
	names map[string][]string
	asked int
}

func (n *nameServer) set(name string, addrs ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = addrs
}

func (n *nameServer) LookupHost(_ context.Context, host string) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.asked++
	if addrs := n.names[host]; len(addrs) > 0 {
		return addrs, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (n *nameServer) lookups() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.asked
}

// namedNetwork is a network in memory that asks a nameServer.
type namedNetwork struct {
	*memnet.Host
	*nameServer
}

func (n namedNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err == nil && net.ParseIP(host) == nil {
		addrs, err := n.LookupHost(ctx, host)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		addr = net.JoinHostPort(addrs[0], port)
	}
	return n.Host.DialContext(ctx, network, addr)
}

// TestNamesAreResolvedAtEachDial moves the host name of a node to another
// address.
func TestNamesAreResolvedAtEachDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		names := &nameServer{names: map[string][]string{}}
		startAt := func(o Options, ip string) *Plane {
			names.set(o.NodeID, ip)
			o.Network = namedNetwork{network.Attach(ip), names}
			o.AdvertiseAddr = o.NodeID
			o.HTTPAddr = ip + ":8080"
			o.RaftAddr = ip + ":9001"
			o.ManagedReplication = true
			return startReady(t, o)
		}
		startAt(optionsOn(t, network, "node-1"), "10.0.0.1")
		moving := optionsOn(t, network, "node-2")
		ck := startAt(moving, "10.0.0.2")
		startAt(optionsOn(t, network, "node-3"), "10.0.0.3")
		before := ck.Self().RaftAddr
		abort(t, ck)
		if after := startAt(moving, "10.0.0.4").Self().RaftAddr; after != before || !strings.HasPrefix(after, "node-2:") {
			t.Errorf("%s became %s", before, after)
		}
	})
}

func TestANameOfSeveralHostsIsEachOfThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		names := &nameServer{names: map[string][]string{
			"cluster": {"10.0.0.3", "10.0.0.4"}, "node-1": {"10.0.0.1"}, "node-2": {"10.0.0.2"},
		}}
		network.Attach("10.0.0.3") // it refuses connections
		o := optionsOn(t, network, "node-2")
		o.Network = namedNetwork{network.Attach("10.0.0.2"), names}
		o.JoinAddr = "cluster:8080"
		joiner := start(t, newNode(t, o))
		before := names.lookups()
		await.True(t, "another look-up", func() bool { return names.lookups() > before+2 })

		o = optionsOn(t, network, "node-1")
		o.Network = namedNetwork{network.Attach("10.0.0.1"), names}
		startReady(t, o)
		names.set("cluster", "10.0.0.3", "10.0.0.1")
		ready(t, joiner)
	})
}

func TestCandidates(t *testing.T) {
	names := &nameServer{names: map[string][]string{
		"one":       {"10.0.0.1"},
		"localhost": {"::1", "127.0.0.1"},
		"two":       {"10.0.0.1", "10.0.0.2"},
		"dual":      {"10.0.0.1", "fd00::1", "10.0.0.3", "fd00::3"},
		"self":      {"10.0.0.9", "10.0.0.4"},
	}}
	for _, tt := range []struct {
		join, want string
	}{
		{"10.0.0.1:80", "10.0.0.1:80"},
		{"one:80", "one:80"},
		{"localhost:80", "localhost:80"},
		{"unknown:80", "unknown:80"},
		{"two:80", "10.0.0.1:80 10.0.0.2:80"},
		{"two:80, one:80, 10.0.0.2:80, two:81", "10.0.0.1:80 10.0.0.2:80 one:80 10.0.0.1:81 10.0.0.2:81"},
		{"dual:80", "10.0.0.1:80 [fd00::1]:80 10.0.0.3:80 [fd00::3]:80"},
		{"self:80", "10.0.0.4:80"},
		{"10.0.0.9:80, 10.0.0.4:80", "10.0.0.4:80"},
	} {
		ck, err := New(Options{
			NodeID: "n1", HTTPAddr: "10.0.0.9:80", RaftAddr: "10.0.0.9:81", DataDir: t.TempDir(), JoinAddr: tt.join, Network: namedNetwork{memnet.ForTest(t).Attach("10.0.0.9"), names},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := ck.membership.Candidates(t.Context()); !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("%s: got %q, want %q", tt.join, got, tt.want)
		}
		stop(t, ck)
	}
}
