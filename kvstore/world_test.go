package kvstore_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/memnet"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is one node of a [kvtest.Cluster], as its clients and its operator see it.
type world struct {
	*kvstore.Node
	t       *testing.T
	cluster *kvtest.Cluster
	store   *kvstore.Store
	ck      *clusterkit.ClusterKit

	httpAddr, redisAddr string
	dial                dialer
	// warnings has the warnings and errors of all nodes.
	warnings *logBuffer
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// option changes the options of each node.
type option func(*clusterkit.Options, *kvstore.Options)

// withToken gives the cluster users.
func withToken(token string) option {
	return func(control *clusterkit.Options, _ *kvstore.Options) { control.Token = token }
}

// onLoopback puts the nodes on real sockets, which other programs and the event loop need. The
// test cannot run in a bubble then, and faults of the network have no effect.
func onLoopback(t *testing.T) option {
	var first string
	return func(control *clusterkit.Options, o *kvstore.Options) {
		control.Network = nil
		control.HTTPAddr = freeport.Addr(t)
		control.RaftAddr = freeport.Addr(t)
		control.JoinAddr = first
		o.RedisAddr = freeport.Addr(t)
		o.RedisClusterAddr = freeport.Addr(t)
		if first == "" {
			first = control.HTTPAddr
		}
	}
}

// alone is the configuration of a cluster of one node.
var alone = clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1, MinInSync: 1}

// start starts a cluster of one node.
func start(t *testing.T, options ...option) *world {
	t.Helper()
	return startCluster(t, kvtest.Config{Nodes: 1, Cluster: alone}, options...)[0]
}

// startThree starts a cluster of three nodes. Each is the primary of two partitions.
func startThree(t *testing.T, options ...option) []*world {
	t.Helper()
	nodes := startCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}}, options...)
	for _, w := range nodes {
		w.forbidPanics()
	}
	return nodes
}

// startCluster returns when all partitions are served. The first node must close without an
// error at the end of the test.
func startCluster(t *testing.T, config kvtest.Config, options ...option) []*world {
	t.Helper()
	warnings := new(logBuffer)
	config.Timeout = await.Timeout
	config.Options = func(control *clusterkit.Options, o *kvstore.Options) {
		recorder := slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn})
		control.Logger = slog.New(slog.NewMultiHandler(control.Logger.Handler(), recorder))
		control.Registerer = prometheus.NewRegistry()
		control.Grow = false
		o.AllowFlush = true
		for _, change := range options {
			change(control, o)
		}
	}
	c := kvtest.New(t, config)
	var nodes []*world
	for _, id := range c.IDs() {
		w := worldOf(t, c, id)
		w.warnings = warnings
		nodes = append(nodes, w)
	}
	t.Cleanup(func() { must(t, nodes[0].store.Close()) })
	share := float64(len(c.Map().Partitions) / len(nodes))
	for _, w := range nodes {
		await.True(t, "the partitions of each node", func() bool { return w.metric("kvstore_partitions_served") == share })
	}
	return nodes
}

// worldOf returns a running node.
func worldOf(t *testing.T, c *kvtest.Cluster, id string) *world {
	store := c.Store(id)
	w := &world{Node: store.Node(), t: t, cluster: c, store: store, ck: store.ClusterKit(), dial: c.Dial}
	control := w.ck.Options()
	w.httpAddr = control.HTTPAddr
	w.redisAddr = control.Services[kvstore.RedisService]
	if _, inMemory := control.Network.(*memnet.Host); !inMemory {
		w.dial = tcp.Network{}.DialContext
	}
	return w
}

// metric returns the value of a counter or a gauge without labels.
func (w *world) metric(name string) float64 {
	families, err := w.ck.Options().Registerer.(prometheus.Gatherer).Gather()
	must(w.t, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].GetCounter().GetValue() + f.Metric[0].GetGauge().GetValue()
		}
	}
	w.t.Fatalf("there is no metric %s", name)
	return 0
}

// logBuffer is a log that a test may read while nodes write to it.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

// logged returns the warnings and errors in the log.
func (w *world) logged() string {
	logqueue.Of(w.ck.Logger()).Flush()
	w.warnings.mu.Lock()
	defer w.warnings.mu.Unlock()
	return w.warnings.text.String()
}

// client returns a Go client. Its endpoint is this node, unless the config names others.
func (w *world) client(config client.Config) *client.Client {
	if config.Endpoints == nil {
		config.Endpoints = []string{w.httpAddr}
	}
	if config.Dial == nil {
		config.Dial = w.dial
	}
	return w.cluster.ClientWith(config)
}

// redis returns a go-redis client that repeats no command.
func (w *world) redis(protocol int) *redis.Client {
	return w.cluster.RedisWith(redis.Options{Addr: w.redisAddr, Dialer: w.dial, Protocol: protocol, MaxRetries: -1, ReadTimeout: time.Minute})
}

// connect opens a connection that is closed at the end of the test.
func connect(t *testing.T, dial dialer, addr string) net.Conn {
	conn, err := dial(t.Context(), "tcp", addr)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// dialTLS connects to a port of the node, and accepts any certificate.
func (w *world) dialTLS(addr string) *tls.Conn {
	conn := tls.Client(connect(w.t, w.dial, addr), &tls.Config{InsecureSkipVerify: true})
	must(w.t, conn.Handshake())
	return conn
}

// proxy returns a reverse proxy for the HTTP port of the node.
func (w *world) proxy() *httputil.ReverseProxy {
	transport := &http.Transport{DialContext: w.dial}
	w.t.Cleanup(transport.CloseIdleConnections)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.httpAddr})
	proxy.Transport = transport
	return proxy
}

// clientBehind returns a Go client whose endpoint is a server with this handler.
func (w *world) clientBehind(handler http.Handler) *client.Client {
	const addr = "proxy:80"
	host := memnet.ForTest(w.t).Attach("proxy")
	listener, err := host.Listen("tcp", addr)
	must(w.t, err)
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // it ends with the host
	w.t.Cleanup(func() {
		host.Kill()
		serving.Wait()
	})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == addr {
			return host.DialContext(ctx, network, address)
		}
		return w.dial(ctx, network, address)
	}
	return w.client(client.Config{Endpoints: []string{addr}, Dial: dial})
}

// send returns the status and the body of a response, or 0 and the error. header has names
// and values in turn.
func (w *world) send(login identity.Login, request string, body io.Reader, header ...string) (int, string) {
	transport := &http.Transport{DialContext: w.dial, ExpectContinueTimeout: time.Minute}
	defer transport.CloseIdleConnections()
	scheme, err := login.Prepare(transport)
	if err != nil {
		return 0, err.Error()
	}
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(w.t.Context(), method, scheme+"://"+w.httpAddr+path, body)
	if err != nil {
		return 0, err.Error()
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Add(header[i], header[i+1])
	}
	login.Authorize(req.Header)
	resp, err := (&http.Client{Transport: transport, Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, ""
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// watch begins a watch of all keys. The function returns its next changes, or its error.
func (w *world) watch(addr string, login identity.Login) func() ([]client.Change, error) {
	t := w.t
	t.Helper()
	c := w.client(client.Config{Endpoints: []string{addr}, Token: login.Token, JoinToken: login.JoinToken})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	next, stop := iter.Pull2(c.Watch(ctx, "", ""))
	t.Cleanup(func() {
		cancel()
		stop()
	})
	_, err, _ := next()
	must(t, err)
	return func() ([]client.Change, error) {
		for {
			if e, err, ok := next(); !ok || err != nil || len(e.Changes) > 0 {
				return e.Changes, err
			}
		}
	}
}

// runServer runs a program until the test ends, and waits until it listens at addr. It skips
// the test if the program is not installed.
func runServer(t *testing.T, addr, program string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skip(err)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = t.TempDir(), t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	await.True(t, program, func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
}
