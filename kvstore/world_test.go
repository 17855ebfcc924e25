package kvstore

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// world is a node in this process.
type world struct {
	*Node
	t                   *testing.T
	httpAddr, redisAddr string
	registry            *prometheus.Registry
	logFile             string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start starts a node. It has users if it has a token.
func start(t *testing.T, token string) *world {
	t.Helper()
	return startIn(t, t.TempDir(), token)
}

func startIn(t *testing.T, dir, token string) *world {
	t.Helper()
	w := launch(t, clusterkit.Options{
		NodeID: "node-1", Bootstrap: true, DataDir: dir, Token: token,
		Config: &clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1, MinInSync: 1, Hash: clusterkit.HashCRC16Slots},
	})
	nodehttp.Await(t, "all partitions", func() bool {
		return w.metric("kvstore_partitions_served") == 4
	})
	return w
}

// startThree starts a cluster of three nodes. Each is the primary of two partitions, and has a
// second port for Redis Cluster clients.
func startThree(t *testing.T) (nodes []*world) {
	t.Helper()
	for _, id := range []string{"node-1", "node-2", "node-3"} {
		second, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		o := clusterkit.Options{
			NodeID: id, Bootstrap: nodes == nil, DataDir: t.TempDir(), Services: map[string]string{RedisClusterService: second.Addr().String()},
			Config: &clusterkit.Config{PartitionCount: 6, ReplicationFactor: 3, MinInSync: 2, Hash: clusterkit.HashCRC16Slots},
		}
		if nodes != nil {
			o.JoinAddr = nodes[0].httpAddr
		}
		w := launch(t, o)
		w.ServeRedisCluster(second)
		w.forbidPanics()
		nodes = append(nodes, w)
	}
	for _, w := range nodes {
		nodehttp.AwaitSettled(t, w.httpAddr, len(nodes))
		nodehttp.Await(t, "two partitions on each node", func() bool { return w.metric("kvstore_partitions_served") == 2 })
	}
	return nodes
}

// launch completes the options, and starts a node without waiting for its cluster.
func launch(t *testing.T, o clusterkit.Options) *world {
	t.Helper()
	w := prepare(t, o)
	must(t, w.ck.StartInBackground())
	return w
}

// prepare returns a node that serves its ports, and whose ClusterKit has not started.
func prepare(t *testing.T, o clusterkit.Options) *world {
	t.Helper()
	web, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	redis, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	w := &world{t: t, httpAddr: web.Addr().String(), redisAddr: redis.Addr().String(), registry: prometheus.NewRegistry(), logFile: file.Name()}
	log := slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelWarn}))
	o.HTTPAddr, o.RaftAddr, o.Logger, o.Registerer = w.httpAddr, freeport.Addr(t), log, w.registry
	o.ExternalHTTP, o.ManagedReplication = true, true
	ck, err := clusterkit.NewClusterKit(o)
	must(t, err)
	w.Node, err = Open(ck, Options{DataDir: o.DataDir, Anonymous: o.Token == "", AllowFlush: true, Logger: log, Registerer: w.registry})
	must(t, err)
	t.Cleanup(func() {
		must(t, w.Close())
		must(t, ck.Stop())
		must(t, file.Close())
	})
	w.ServeHTTP(web)
	w.ServeRedis(redis)
	return w
}

// metric returns the value of a counter or a gauge without labels.
func (w *world) metric(name string) float64 {
	families, err := w.registry.Gather()
	must(w.t, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].GetCounter().GetValue() + f.Metric[0].GetGauge().GetValue()
		}
	}
	w.t.Fatalf("there is no metric %s", name)
	return 0
}

func (w *world) logged() string {
	logqueue.Of(w.log).Flush()
	text, err := os.ReadFile(w.logFile)
	must(w.t, err)
	return string(text)
}

// send returns the status and the body of a response, or 0 and the error. header has names
// and values in turn.
func (w *world) send(login identity.Login, request string, body io.Reader, header ...string) (int, string) {
	transport := &http.Transport{ExpectContinueTimeout: time.Minute}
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

// watchOf begins a watch of all keys. The function returns its next changes, or its error.
func watchOf(t *testing.T, addr string, login identity.Login) func() ([]client.Change, error) {
	t.Helper()
	c, err := client.New(client.Config{Endpoints: []string{addr}, Token: login.Token, JoinToken: login.JoinToken})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	next, stop := iter.Pull2(c.Watch(ctx, "", ""))
	t.Cleanup(func() {
		cancel()
		stop()
	})
	_, err, _ = next()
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
	nodehttp.Await(t, program, func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
}
