package clusterview

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

const (
	// Nodes keep idle connections longer than this. So the client closes them
	// first, and never sends a write into a connection that is being closed.
	idleConnTimeout = 15 * time.Second
	idleConns       = 64
	// verifyTimeout limits the wait for the report on a new connection.
	verifyTimeout = 10 * time.Second
)

// connector opens connections with the client's login.
type connector struct {
	login  identity.Login
	scheme string
	// dial includes the TLS handshake, if the login needs one.
	dial identity.DialFunc
	// reports has the connections on which the view asks for reports.
	reports *http.Transport
	// names is nil if the application supplies the dialer.
	names *dnscache.Cache
}

func newConnector(cfg Config) (*connector, error) {
	dial, login := cfg.Dial, cfg.Login
	var names *dnscache.Cache
	if dial == nil {
		names = dnscache.New(machine.TCP{}, cfg.Logger)
		dial = names.DialContext
	}
	prepared := &http.Transport{DialContext: withTimeout(dial, cfg.DialTimeout)}
	scheme, err := login.Prepare(prepared)
	if err != nil {
		return nil, err
	}
	c := &connector{login: login, scheme: scheme, dial: prepared.DialContext, names: names}
	if prepared.DialTLSContext != nil {
		c.dial = prepared.DialTLSContext
	}
	c.reports = newHTTPTransport(c.dial)
	return c, nil
}

// withTimeout limits each call of dial, unless the timeout is 0.
func withTimeout(dial identity.DialFunc, timeout time.Duration) identity.DialFunc {
	if timeout == 0 {
		return dial
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return dial(ctx, network, addr)
	}
}

// newHTTPTransport returns a transport that sends a write only once: it uses HTTP/1, and no proxy.
func newHTTPTransport(dial identity.DialFunc) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return &http.Transport{
		DialContext:         dial,
		DialTLSContext:      dial,
		Protocols:           protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: idleConns,
		IdleConnTimeout:     idleConnTimeout,
	}
}

// Dial opens a connection, with TLS if the login needs it. The caller must check which cluster it has reached.
func (v *View) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return v.connector.dial(ctx, network, addr)
}

// dialVerified opens a connection for a [Transport]. An application without the store executes a request
// that names another cluster. So it must first name its own on the connection. So must any node behind a
// proxy, which may have been pointed at such an application since the last check.
func (v *View) dialVerified(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := v.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	expected := v.knowledge.uuid
	checksHeader := v.knowledge.last[addr].checksHeader
	isMember := slices.Contains(v.knowledge.members, addr)
	v.mu.Unlock()
	if expected == "" || checksHeader && isMember {
		return conn, nil
	}

	found, reusable, err := v.connector.clusterOn(ctx, conn, addr)
	if err == nil && found != "" && found != expected {
		err = errWrongAddress(addr, found, expected)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	if !reusable { // a node that is stopping closes each connection after one response
		conn.Close()
		return v.Dial(ctx, network, addr)
	}
	return conn, nil
}

// clusterOn returns the UUID of the cluster at the other end of a new connection, or "" if it names none.
func (c *connector) clusterOn(ctx context.Context, conn net.Conn, addr string) (uuid string, reusable bool, err error) {
	ctx, cancel := context.WithTimeout(Untraced(ctx), verifyTimeout)
	defer cancel()
	keepOpen := context.AfterFunc(ctx, func() { conn.Close() })
	defer keepOpen()

	req, err := c.reportRequest(ctx, addr, pathCluster)
	if err != nil {
		return "", false, err
	}
	if err := req.Write(conn); err != nil {
		return "", false, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxReportBytes)), req)
	if err != nil {
		return "", false, err
	}
	defer resp.Body.Close()
	var r report
	if err := r.decode(resp); err != nil {
		return "", false, err
	}
	if r.uuid == "" && r.status >= http.StatusInternalServerError {
		// A node that is starting would execute later requests on this connection, whatever its cluster.
		return "", false, fmt.Errorf("the node is not ready: GET %s returns %s", pathCluster, resp.Status)
	}
	isOpen := keepOpen()
	return r.uuid, isOpen && !resp.Close, nil
}
