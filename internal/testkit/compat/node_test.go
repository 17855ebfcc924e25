//go:build compat

package compat

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// TestCompatNode compares a running kvnode of each release with one of today. A kvnode
// also serves the routes and the metrics of the library.
func TestCompatNode(t *testing.T) {
	forEach(t, release.Since(1), func(t *testing.T, commit string) {
		old, today := startNode(t, release.Build(t, commit, kvnode)), startNode(t, gobuild.Program(t, kvnode))
		old.waitWritable(t)
		today.waitWritable(t)
		t.Run("metrics", func(t *testing.T) { requireKept(t, "served metric", old.metrics(t), today.metrics(t), 50) })
		t.Run("redis", func(t *testing.T) { requireKept(t, "Redis command", old.redisCommands(t), today.redisCommands(t), 30) })
		t.Run("fields", func(t *testing.T) {
			requireKept(t, "JSON field", old.describe(t).fields(), today.describe(t).fields(), 100)
		})
		t.Run("routes", func(t *testing.T) { requireRoutes(t, old, today) })
	})
}

// node is a cluster of one kvnode.
type node struct{ httpAddr, redisAddr string }

func startNode(t *testing.T, binary string) node {
	t.Helper()
	n := node{httpAddr: freeport.Addr(t), redisAddr: freeport.Addr(t)}
	cmd := isolated(t, binary, "--node-id=node-1", "--bootstrap", "--partition-count=1", "--replication-factor=1", "--companion=false",
		"--log-level=error", "--http-addr="+n.httpAddr, "--resp-addr="+n.redisAddr, "--raft-addr="+freeport.Addr(t))
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return n
}

func (n node) waitWritable(t *testing.T) {
	t.Helper()
	await.NoError(t, "a write", func() error {
		r, err := n.try(t, http.MethodPut, "/v1/kv/ready")
		if err == nil && !r.ok() {
			return fmt.Errorf("kvnode answers %v", r)
		}
		return err
	})
}

type response struct {
	status int
	body   string
}

func (r response) ok() bool { return r.status < http.StatusMultipleChoices }

// try sends a request without a body. It does not read a response that is a stream.
func (n node) try(t *testing.T, method, target string) (response, error) {
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.httpAddr+target, nil)
	must(t, err)
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	var body []byte
	if kind := resp.Header.Get("Content-Type"); !strings.Contains(kind, "ndjson") && !strings.Contains(kind, "event-stream") {
		body, err = io.ReadAll(resp.Body)
	}
	return response{resp.StatusCode, string(body)}, err
}

func (n node) call(t *testing.T, method, target string) response {
	t.Helper()
	r, err := n.try(t, method, target)
	must(t, err)
	return r
}

func (n node) redisCommands(t *testing.T) []string {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: n.redisAddr, ReadTimeout: 30 * time.Second})
	commands, err := client.Command(t.Context()).Result()
	must(t, errors.Join(err, client.Close()))
	return slices.Collect(maps.Keys(commands))
}
