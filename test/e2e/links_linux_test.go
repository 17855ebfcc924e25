package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// These tests demand no time limits, because a busy machine could miss them. The benchmark network has those.

var threeNodes = make([]string, 3)

func TestClosedPortsOfTheLeader(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := harness.StartWired(t, harness.Within(t, 5*time.Minute), threeNodes)
	leader, followers := w.Roles()
	await.NoError(t, "the others serve", w.ClosePorts(8080, 9001))
	w.WantWarning(followers[0], "the network is cut", "to "+leader.ID)
}

func TestACutBetweenFollowers(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := harness.Within(t, 5*time.Minute)
	w := harness.StartWired(t, ctx, threeNodes)
	leader, followers := w.Roles()
	must(t, "shape", w.Network.Shape(followers[0].ID, followers[1].ID, wire.Shape{Cut: true}))
	await.NoError(t, "the ready nodes serve", func() error { return w.CheckService(w.Nodes(), 2) })
	w.WantWarning(leader, "the network is cut", followers[0].ID, followers[1].ID)
	for _, n := range w.Nodes() {
		if w.Ask(n, http.MethodGet, "/readyz") == nil {
			await.NoError(t, "MULTI through "+n.ID, func() error { return transact(t, ctx, n, leader) })
			continue
		}
		began := time.Now()
		err := transact(t, ctx, n, leader)
		t.Logf("MULTI through %s, which is out, ends after %v with %v", n.ID, time.Since(began).Round(100*time.Millisecond), err)
		if _, answered := errors.AsType[redis.Error](err); err != nil && !answered {
			t.Error("the transaction has got no answer")
		}
	}
}

// transact writes keys of all partitions in one transaction of a plain Redis client, and reads them back.
func transact(t *testing.T, ctx context.Context, writer, reader *localcluster.Node) error {
	connect := func(n *localcluster.Node) *redis.Client {
		plain := redis.NewClient(&redis.Options{Addr: n.RESPAddr, ReadTimeout: time.Minute, MaxRetries: -1})
		t.Cleanup(func() { must(t, "close", plain.Close()) })
		return plain
	}
	var keys []string
	_, err := connect(writer).TxPipelined(ctx, func(multi redis.Pipeliner) error {
		for i := range 48 {
			keys = append(keys, fmt.Sprint("key-", i))
			multi.Set(ctx, keys[i], writer.ID, 0)
		}
		return nil
	})
	if err != nil {
		return err
	}
	values, err := connect(reader).MGet(ctx, keys...).Result()
	if slices.ContainsFunc(values, func(value any) bool { return value != writer.ID }) {
		t.Errorf("after the transaction through %s, the values are %v", writer.ID, values)
	}
	return err
}

func TestWritesResumeAfterAnOutage(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := harness.StartWired(t, harness.Within(t, 5*time.Minute), threeNodes)
	w.Outage(4 * time.Second)
	await.NoError(t, "writes resume", func() error { return w.Serves(w.Nodes()...) })
}

func TestRedisClusterClientsLeaveANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := harness.StartWired(t, harness.Within(t, 5*time.Minute), threeNodes)
	setAll := w.RedisClusterWriter()
	await.NoError(t, "writes", setAll)
	w.Shape(wire.Shape{Cut: true}, w.Nodes()[:1], w.Nodes())
	await.NoError(t, "go-redis writes all keys", setAll)
	await.NoError(t, "go-redis writes them again", setAll)
}
