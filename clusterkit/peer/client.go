package peer

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
)

// DialFunc connects to the node at an address, and checks its identity.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Lane selects the connections that a call uses. Each lane has its own, so calls in one lane
// never wait for calls in another.
type Lane int

const (
	// Short is for work on behalf of clients that is answered soon. The number of connections to
	// a node is limited, and further calls wait.
	Short Lane = iota
	// Control is like Short, but for the small calls that keep the cluster running, such as
	// reading clocks. The load of clients does not delay them.
	Control
	// Long is for calls that wait on the other node, such as long polls. Each gets a connection
	// at once, so the caller must limit their number. Calls that grow with the clients use Shared.
	Long
	// Bulk is like Short, but for large answers.
	Bulk
	// Stream is like Long, but for the data of snapshots. Without other calls in the lane, each
	// snapshot reuses a connection whose TCP window an earlier one has opened.
	Stream
	// Fresh is for an address that may lead to another process each time, such as that of a load
	// balancer. Each call opens its own connection.
	Fresh
	// Shared is for calls that wait on behalf of one client, and for those that must keep up with them.
	// Any number of them share one connection, see the package comment. The endpoint is a POST with a
	// Question, and without URL and Header. A node without a [SharedServer] gets them as in Long.
	Shared

	// httpLanes is the number of lanes before Shared.
	httpLanes = Shared
)

const (
	idleTimeout = time.Minute
	// idleLongConns is the number of idle connections to one node in the lanes Long and Stream.
	idleLongConns = 64
)

// Client holds the connections of a node to the other nodes. It is safe for concurrent use.
type Client struct {
	dial    DialFunc
	cluster func() string
	lanes   [httpLanes]*http.Client
	shared  *pool
}

// NewClient returns a client that opens all its connections with dial. cluster returns the UUID
// of this node's cluster, or "" while the node has none. If it is nil, the calls name no cluster.
func NewClient(dial DialFunc, cluster func() string) *Client {
	if cluster == nil {
		cluster = func() string { return "" }
	}
	c := &Client{dial: dial, cluster: cluster, shared: newPool(dial)}
	for lane := range httpLanes {
		c.lanes[lane] = &http.Client{
			Transport:     newTransport(dial, lane),
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
	}
	return c
}

func newTransport(dial DialFunc, lane Lane) *http.Transport {
	t := &http.Transport{
		DialContext:        dial,
		DisableCompression: true,
		IdleConnTimeout:    idleTimeout,
	}
	switch lane {
	case Long, Stream:
		t.MaxIdleConnsPerHost = idleLongConns
	case Fresh:
		t.DisableKeepAlives = true
	default:
		// Each port reserves this many connections for other nodes.
		t.MaxConnsPerHost = connlimit.PerPort() / 8
		t.MaxIdleConnsPerHost = t.MaxConnsPerHost
	}
	return t
}

// Dial opens a connection for a protocol that begins as an HTTP upgrade. It is a [DialFunc].
func (c *Client) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return c.dial(ctx, network, address)
}

// Close closes the idle connections. The owner of the client calls it after all calls have ended.
func (c *Client) Close() {
	for _, lane := range c.lanes {
		lane.CloseIdleConnections()
	}
	c.shared.close()
}
