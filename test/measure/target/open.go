package target

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Options configure the access to a store.
type Options struct {
	// Endpoints are the addresses of nodes, as host:port.
	Endpoints []string
	// Timeout is the time limit of one operation. The default is 10 s.
	Timeout time.Duration
	// Connections is the maximum number of connections to all nodes together. Each
	// operation waits for a connection of its own. 0 means no limit.
	Connections int
	// Login is for clusters that only let users in. Their Redis ports need the token of a user.
	Login identity.Login
	// RequestIDs selects the writes that the Go client sends with a request ID. The other
	// protocols send none.
	RequestIDs client.RequestIDs
	// Scripts makes the Redis protocols run each batch and transaction as a Lua script.
	Scripts bool
	// Dial opens the connections, like [net.Dialer.DialContext]. Default: TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// dial connects to a node, for as long as the context allows.
func (o Options) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if o.Dial != nil {
		return o.Dial(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// dialBriefly is dial, within dialTimeout.
func (o Options) dialBriefly(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return o.dial(ctx, network, address)
}

// The protocols that [Open] supports.
const (
	// HTTP sends each operation once, to the nodes in turn. It skips nodes that do
	// not accept connections.
	HTTP = "http"
	// Client uses the Go client, which retries operations that were certainly not
	// executed.
	Client = "client"
	// RESP is a plain Redis client of one server, or of several that each accept every
	// key. It sends each operation once, and chooses the server as HTTP does.
	RESP = "resp"
	// RESPCluster uses a Redis cluster. It follows redirections and
	// retries nothing else.
	RESPCluster = "resp-cluster"
)

// Protocols has all protocols that [Open] supports.
var Protocols = []string{HTTP, Client, RESP, RESPCluster}

const defaultTimeout = 10 * time.Second

// Open returns the store at the endpoints. It returns [ErrUnreachable] within
// seconds if no endpoint accepts a connection. Only RESP and RESPCluster keep a
// connection open, because they ask the store what it supports.
func Open(ctx context.Context, protocol string, o Options) (Target, error) {
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	var (
		t   Target
		err error
	)
	switch protocol {
	case HTTP, Client:
		if err = reach(ctx, o); err != nil {
			break
		}
		if protocol == HTTP {
			t, err = newHTTP(o)
		} else {
			t, err = newClient(o)
		}
	case RESP:
		t, err = newAnyServer(ctx, o)
	case RESPCluster:
		t, err = newCluster(ctx, o)
	default:
		return nil, errUnknown(protocol)
	}
	if err != nil {
		return nil, err
	}
	if o.Connections == 0 {
		return t, nil
	}
	return &limited{t, make(chan struct{}, o.Connections)}, nil
}

func errUnknown(protocol string) error {
	return fmt.Errorf("unknown target %q, use one of: %s", protocol, strings.Join(Protocols, ", "))
}

func (o Options) validate() error {
	switch {
	case len(o.Endpoints) == 0:
		return fmt.Errorf("endpoints is empty: use at least one node, as host:port")
	case o.Timeout < 0:
		return fmt.Errorf("timeout is %v: use more than 0", o.Timeout)
	case o.Connections < 0:
		return fmt.Errorf("connections is %d: use at least 1, or 0 for no limit", o.Connections)
	}
	for _, e := range o.Endpoints {
		host, port, err := net.SplitHostPort(e)
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil || host == "" {
			return fmt.Errorf("endpoint %q is not host:port, like 127.0.0.1:8080", e)
		}
	}
	return nil
}

// limited limits the number of operations in flight. Each operation uses one
// connection, so this limits the connections too.
type limited struct {
	Target
	free chan struct{}
}

func (l *limited) Do(ctx context.Context, op Op) (Result, error) {
	select {
	case l.free <- struct{}{}:
	case <-ctx.Done():
		return Result{}, failedf("no connection became free: %w", context.Cause(ctx))
	}
	defer func() { <-l.free }()
	return l.Target.Do(ctx, op)
}
