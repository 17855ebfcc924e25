package raftnode

import (
	"context"
	"encoding/hex"
	"net"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// Client has the connections for a [ControlCall], and reuses them.
type Client struct{ peers *peer.Client }

// NewClient returns a client that sends its requests over the streams.
func NewClient(s *Streams) *Client {
	return newClient(func(ctx context.Context, to string) (net.Conn, error) { return s.Dial(ctx, to, StreamControl) })
}

// NewGuestClient returns a client for a process that is not a node itself. cluster is the
// UUID of the cluster.
func NewGuestClient(network dialer, cluster string) *Client {
	return newClient(func(ctx context.Context, to string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
		defer cancel()
		target, addr := SplitPeerAddr(to)
		conn, err := network.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, unreachableError{err}
		}
		if err := introduce(ctx, conn, greeting{kind: StreamControl, cluster: cluster, target: target}); err != nil {
			_ = conn.Close()
			return nil, unreachableError{err}
		}
		return conn, nil
	})
}

// newClient returns a client whose dial function takes "serverID@host:port". The greeting names the
// cluster, so the calls do not.
func newClient(dial func(ctx context.Context, to string) (net.Conn, error)) *Client {
	dialHost := func(ctx context.Context, _, hostPort string) (net.Conn, error) {
		host, _, _ := strings.Cut(hostPort, ":")
		to, err := hex.DecodeString(host)
		if err != nil {
			return nil, unreachableError{err}
		}
		return dial(ctx, string(to))
	}
	return &Client{peers: peer.NewClient(dialHost, nil)}
}

// urlHost encodes "serverID@host:port", which has characters that the host of a URL cannot have.
func urlHost(to string) string { return hex.EncodeToString([]byte(to)) }

// Close closes the idle connections.
func (c *Client) Close() { c.peers.Close() }
