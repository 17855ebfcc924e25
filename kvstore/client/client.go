// Package client is the Go client of the key-value service.
//
// A client needs the addresses of some nodes. Every node accepts every key and
// forwards the request to the primary, so one working node is enough. The client
// uses one node until that fails, and then switches to the next. It learns the other
// members, and uses them if no endpoint works, so all nodes can be replaced while it runs.
//
// All requests use one cluster at a time. Endpoints of different clusters cause an error that names
// both. If the endpoints come to lead to another cluster, as after a restore, the client follows them.
// Its watches, locks, scans and transactions in the old cluster then end with an error.
//
// After its first answer, the client also connects to each primary that it can reach. All
// goroutines share these connections and their system calls, so share one Client. Behind an HTTP
// proxy, it keeps using HTTP.
//
// Every in-sync copy answers reads, and none is ever stale. The client spreads the reads of a busy key
// over all copies, and prefers those in [Config.Zone].
//
// The client retries failures with jittered backoff until the deadline of the
// operation. It retries a write only if the error proves that the write was not
// executed. A write therefore has three possible outcomes:
//   - nil: the write is durable
//   - [api.ErrOutcomeUnknown]: it may have been executed, or may still be
//   - any other error: it was not executed
//
// The caller decides whether to repeat a write of unknown outcome, because a late
// second execution could overwrite newer data.
//
// Writes that must not be executed twice, such as increments, are sent with a
// request ID, and the cluster executes each ID once ([Config.RequestIDs]). The
// client retries these on any failure. Their outcome is unknown only if no node
// could report it in time.
//
// A request is large if it has or returns more than about 1 MiB, or more than 1,024 commands.
// It waits for its turn on the node, and may take a minute: see [Config.Timeout].
//
// [Client.Update] and [Client.View] run a function as a transaction over any keys.
//
// The package imports only the wire contract, not the server.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	secured "github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	defaultTimeout = 10 * time.Second
	// defaultLargeTimeout is a little longer than a node takes for a large request.
	defaultLargeTimeout = 70 * time.Second
	defaultDialTimeout  = time.Second
	defaultReadTimeout  = 3 * time.Second
)

// Config configures a [Client].
type Config struct {
	// Endpoints are the HTTP addresses of nodes, as host:port, http://host:port or
	// https://host:port. At least one is required, and all must lead to the same cluster. The
	// client starts with the first one. https:// requires Token or JoinToken. With either
	// token, the client always uses TLS, whatever the scheme.
	Endpoints []string
	// Token is the token of a user, if the cluster has users. The client then connects with
	// TLS, and only to the cluster that issued the token.
	Token string
	// JoinToken is the token that the nodes of the cluster share. It gives all rights, and is
	// for the tools of operators.
	JoinToken string
	// Timeout limits an operation including all its retries. The deadline of the
	// caller's context applies too. It should be longer than a failover. Default
	// 10 s, and 70 s for a large request or one that waits for a large one.
	Timeout time.Duration
	// DialTimeout limits the time to open a connection. Default 1 s.
	DialTimeout time.Duration
	// Dial opens the connections to the nodes, like [net.Dialer.DialContext]. Its context ends
	// after DialTimeout. Default: TCP, with the last known addresses of a name if DNS fails.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// ReadTimeout limits one attempt of a read, so that a node that hangs does
	// not use up Timeout. It does not apply to writes, because giving up on a
	// write that was sent makes its outcome unknown. Instead, the client checks
	// that a node responds before it sends a write, unless the node has responded
	// recently. The same holds for a large request, and one that waits for a large
	// one. Default 3 s.
	ReadTimeout time.Duration
	// RequestIDs selects the writes that are sent with a request ID. Default
	// [WhereRepetitionShows].
	RequestIDs RequestIDs
	// Logger receives a debug message for each retry, and a warning if the endpoints lead to
	// another cluster or DNS fails. Default: no logging.
	Logger *slog.Logger
	// ShouldRetry is called before the client repeats a request or reconnects a watch. If it
	// returns false, the operation fails as if its time were up. It runs on the goroutine of
	// each operation, and must not block. Default: always retry.
	ShouldRetry func(Retry) bool
	// Lifetime limits how long the client renews its locks. When it ends, so does the context of
	// each [Lock]. Default: a lock is renewed until Unlock, also after [Client.Close].
	Lifetime context.Context
	// Zone is the zone of the client, as nodes name theirs. The client then reads keys from a copy in
	// that zone, if there is one. Such a read is as current as one from the primary. Default: none.
	Zone string
	// Name identifies the client to operators, in the lists of expensive clients, slow requests and
	// locks. It has at most 64 bytes. Default: the file name of the program.
	Name string
}

// Retry describes an operation whose attempts have failed so far.
type Retry struct {
	// Stalled is the time that the attempts have taken. One that ran for long, such as a
	// verification, counts as a few seconds.
	Stalled time.Duration
	// Cause is the recent failure that says most about the cluster.
	Cause error
}

// RequestIDs selects the writes that are sent with a request ID. The cluster
// remembers the result of such a write for [api.RememberedFor], which costs about
// as much as another write.
type RequestIDs int

const (
	// WhereRepetitionShows selects writes that must not be executed twice:
	// increments, appends, conditional writes, writes that return the previous value,
	// and batches with an [api.OpCheck].
	WhereRepetitionShows RequestIDs = iota
	// OnAllWrites selects all writes.
	OnAllWrites
	// OnNoWrite selects no writes. [Client.Update] always uses an ID.
	OnNoWrite
)

func (c Config) withDefaults() Config {
	if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	if c.DialTimeout == 0 {
		c.DialTimeout = defaultDialTimeout
	}
	if c.ReadTimeout == 0 {
		c.ReadTimeout = defaultReadTimeout
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.ShouldRetry == nil {
		c.ShouldRetry = func(Retry) bool { return true }
	}
	if c.Lifetime == nil {
		c.Lifetime = context.Background()
	}
	if c.Name == "" {
		c.Name = clusterview.ProgramName()
	}
	return c
}

// addrs returns the endpoints as host:port. A token is what enables TLS, so https:// requires one.
func (c Config) addrs() ([]string, error) {
	list, err := hostport.ParseEndpoints(c.Endpoints)
	if err != nil {
		return nil, err
	}
	if list.RequireTLS && c.Token == "" && c.JoinToken == "" {
		return nil, errors.New("https:// endpoints require a token, which identifies the cluster's CA: set Token, or use http:// for a cluster without TLS")
	}
	return list.Addrs, nil
}

// Validate returns an error that names the first field that cannot be used.
func (c Config) Validate() error {
	if _, err := c.addrs(); err != nil {
		return err
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{{"Timeout", c.Timeout}, {"DialTimeout", c.DialTimeout}, {"ReadTimeout", c.ReadTimeout}} {
		if d.value < 0 {
			return fmt.Errorf("%s is %v: use a positive duration, or 0 for the default", d.name, d.value)
		}
	}
	if c.Name != clusterview.ValidName(c.Name) {
		return fmt.Errorf("the Name %.100q is invalid: use at most %d bytes of UTF-8, without control characters or spaces at the ends", c.Name, kvwire.MaxClientNameBytes)
	}
	if c.RequestIDs < WhereRepetitionShows || c.RequestIDs > OnNoWrite {
		return fmt.Errorf("RequestIDs is %d: use WhereRepetitionShows, OnAllWrites or OnNoWrite", c.RequestIDs)
	}
	return nil
}

// Client reads and writes keys of a cluster. It is safe for concurrent use.
type Client struct {
	timeout time.Duration
	// largeTimeout takes the place of timeout for an operation that is [operation.large].
	largeTimeout time.Duration
	view         *clusterview.View
	transport    *transport
	reads        retrier
	writes       retrier
	ids          identity
	binary       *binaryConns
	database     int

	// config is a pointer, so that a Client stays comparable.
	config *Config
}

// New returns a client. It does not connect yet, so the first operation reports a
// cluster that is down.
func New(cfg Config) (*Client, error) {
	largeTimeout := cmp.Or(cfg.Timeout, defaultLargeTimeout)
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("client config: %w", err)
	}
	cfg.Endpoints, _ = cfg.addrs() // Validate has checked them
	login := secured.Login{Token: cfg.Token, JoinToken: cfg.JoinToken}
	view, err := clusterview.New(clusterview.Config{Endpoints: cfg.Endpoints, Login: login, Name: cfg.Name, Dial: cfg.Dial, DialTimeout: cfg.DialTimeout, Logger: cfg.Logger})
	if err != nil {
		return nil, fmt.Errorf("client config: Token: %w", err)
	}
	c := &Client{timeout: cfg.Timeout, view: view, transport: newTransport(view), ids: newIdentity(cfg.RequestIDs), config: &cfg}
	c.largeTimeout = largeTimeout
	c.binary = newBinaryConns(c.transport, login, cfg.Name, cfg.Zone)
	c.reads = newRetrier(c.transport, cfg.ReadTimeout, view.Ring, cfg)
	c.writes = newRetrier(c.transport, 0, view.Ring, cfg)
	return c, nil
}

// Close closes idle connections, and stops following the membership. Operations in flight continue.
func (c *Client) Close() {
	c.binary.offered.Store(false)
	c.binary.pool.Close()
	c.view.Close()
	c.transport.closeIdleConnections()
}

// Value is what is stored under a key.
type Value struct {
	Data []byte
	// Version identifies the write that stored the value, as "epoch.lsn". Versions
	// can only be compared for equality.
	Version string
	// TTL is the remaining time to live, or 0 for no expiry.
	TTL time.Duration
}

// Get returns the value of key, or [api.ErrNotFound]. It retries every transient
// failure.
func (c *Client) Get(ctx context.Context, key string) (Value, error) {
	if err := CheckKey(key); err != nil {
		return Value{}, fmt.Errorf("get: %w", err)
	}
	op := &operation{want: wantVersion, maxAnswer: api.MaxLargeValueBytes}
	a, err := c.one(ctx, op, http.MethodGet, key, api.Command{Op: api.OpGet})
	if err != nil {
		return Value{}, fmt.Errorf("get %s: %w", quote(key), err)
	}
	return Value{Data: a.body, Version: a.version, TTL: a.ttl}, nil
}

// one executes a command for which the HTTP API has a method.
func (c *Client) one(ctx context.Context, op *operation, method, key string, command api.Command) (answer, error) {
	command.Key, op.write = []byte(key), writes(command)
	results, done, err := c.overBinary(ctx, op, key, command)
	switch {
	case !done && op.write:
		_, err = c.write(ctx, method, keyPath(key), command.Value, op)
	case !done:
		_, err = c.do(ctx, c.reads, method, keyPath(key), nil, op)
	case err != nil:
	case !op.write && !results[0].Found:
		err = api.ErrNotFound
	default:
		r := &results[0]
		if r.Value == nil {
			r.Value = []byte{}
		}
		return answer{body: r.Value, version: r.Version, ttl: time.Duration(r.TTL) * time.Millisecond}, nil
	}
	if err != nil {
		return answer{}, err
	}
	return *op.answer, nil
}

// Set stores value under key and returns its version. If the error is nil, the
// write is durable. The package comment explains the errors.
func (c *Client) Set(ctx context.Context, key string, value []byte) (version string, err error) {
	if err := errors.Join(CheckKey(key), CheckValue(value)); err != nil {
		return "", fmt.Errorf("set: %w", err)
	}
	a, err := c.one(ctx, &operation{want: wantVersion, id: c.ids.plain()}, http.MethodPut, key, api.Command{Op: api.OpSet, Value: value})
	if err != nil {
		return "", fmt.Errorf("set %s: %w", quote(key), err)
	}
	return a.version, nil
}

// Delete deletes key. A key that does not exist is not an error. The package
// comment explains the errors.
func (c *Client) Delete(ctx context.Context, key string) error {
	if err := CheckKey(key); err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	if _, err := c.one(ctx, &operation{id: c.ids.plain()}, http.MethodDelete, key, api.Command{Op: api.OpDelete}); err != nil {
		return fmt.Errorf("delete %s: %w", quote(key), err)
	}
	return nil
}
