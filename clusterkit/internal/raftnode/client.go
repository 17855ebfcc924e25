package raftnode

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// MaxBody limits a request and a response.
const MaxBody = 4 << 20

// ProposeTimeout limits a call whose context has no deadline.
const ProposeTimeout = 5 * time.Second

// errNoSuchCall is returned when the program of the peer lacks the path of a call.
var errNoSuchCall = errors.New("its program does not know this call")

// Client sends requests to other nodes. It reuses connections.
type Client struct {
	http    *http.Client
	closeFn func()
}

// NewClient returns a client that sends its requests over the streams.
func NewClient(s *Streams) *Client {
	return newClient(func(ctx context.Context, peer string) (net.Conn, error) { return s.Dial(ctx, peer, StreamControl) })
}

// NewGuestClient returns a client for a process that is not a node itself. cluster is the
// UUID of the cluster.
func NewGuestClient(network dialer, cluster string) *Client {
	return newClient(func(ctx context.Context, peer string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
		defer cancel()
		target, addr := SplitPeerAddr(peer)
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

func newClient(dial func(ctx context.Context, peer string) (net.Conn, error)) *Client {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, host string) (net.Conn, error) {
			name, _, err := net.SplitHostPort(host)
			if err != nil {
				return nil, unreachableError{err}
			}
			peer, err := hex.DecodeString(name)
			if err != nil {
				return nil, unreachableError{err}
			}
			return dial(ctx, string(peer))
		},
		MaxIdleConnsPerHost: 4,
		IdleConnTimeout:     30 * time.Second,
		DisableCompression:  true,
	}
	return &Client{http: &http.Client{Transport: transport}, closeFn: transport.CloseIdleConnections}
}

// Close closes the idle connections.
func (c *Client) Close() { c.closeFn() }

// Call posts the request to a peer, "serverID@host:port", and decodes its response. The
// error matches [fault.ErrNoLeader] if the peer was not reached, so that nothing was
// executed, and [fault.ErrUnknown] otherwise.
func (c *Client) Call(ctx context.Context, peer, path string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode control request: %w", err)
	}
	// The peer's address has characters that no URL host can have.
	target := "http://" + hex.EncodeToString([]byte(peer)) + path
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("build control request: %w", err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		// The text of a url.Error contains the encoded URL, which is not readable.
		if sent, ok := errors.AsType[*url.Error](err); ok {
			err = sent.Err
		}
		if errors.As(err, new(unreachableError)) {
			return fmt.Errorf("%w: %w", fault.ErrNoLeader, err)
		}
		return fmt.Errorf("%w: %s: %w", fault.ErrUnknown, peer, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return fmt.Errorf("%w: %s answered %s: %w", fault.ErrUnknown, peer, resp.Status, errNoSuchCall)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%w: %s answered %s", fault.ErrUnknown, peer, resp.Status)
	}
	if err := httpkit.DecodeJSON(resp.Body, MaxBody, response); err != nil {
		return fmt.Errorf("%w: decode answer of %s: %w", fault.ErrUnknown, peer, err)
	}
	return nil
}
