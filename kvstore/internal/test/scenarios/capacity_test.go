package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// wantUsage waits until the status, INFO and the metrics all show a usage.
func (w *world) wantUsage(when string, want api.Usage) {
	w.t.Helper()
	r := w.Redis("node-1")
	// After 30 seconds the writes are in the storage, which would hide a wrong count of recent ones.
	await.Within(w.t, 20*time.Second, fmt.Sprintf("the figures %+v %s", want, when), func() error {
		status, err := w.kv.Status(w.t.Context())
		if err != nil {
			return err
		}
		var got api.Usage
		for _, p := range status.Partitions {
			if p.Usage == nil {
				return fmt.Errorf("the usage of %s is unknown", p.ID)
			}
			got.Keys += p.Usage.Keys
			got.Expiring += p.Usage.Expiring
			got.Bytes += p.Usage.Bytes
			got.Behind = got.Behind || p.Usage.Behind
		}
		if got != want {
			return fmt.Errorf("the status has %+v", got)
		}
		info := r.Info(w.t.Context()).Val()
		keyspace := fmt.Sprintf("db0:keys=%d,expires=%d,avg_ttl=0", want.Keys, want.Expiring)
		if !strings.Contains(info, keyspace) || !strings.Contains(info, fmt.Sprintf("data_bytes:%d\r", want.Bytes)) {
			return fmt.Errorf("INFO says:\n%s", info)
		}
		keys, bytes := w.clusterMetric("kvstore_partition_keys"), w.clusterMetric("kvstore_partition_bytes")
		if keys != float64(want.Keys) || bytes != float64(want.Bytes) {
			return fmt.Errorf("the metrics have %v keys and %v bytes", keys, bytes)
		}
		return nil
	})
}

// clusterMetric returns the sum of a metric over all nodes that have it.
func (w *world) clusterMetric(name string) (sum float64) {
	for _, id := range w.IDs() {
		value, _ := w.FindMetric(id, name)
		sum += value
	}
	return sum
}

// A transaction is acknowledged before its other partitions have their writes.
func TestCountsIncludeATransactionAtOnce(t *testing.T) {
	run(t, partitions(8), func(t *testing.T, w *world) {
		w.setAllRoundTrips(2 * time.Millisecond)
		writer, reader := w.Redis("node-1"), w.Redis("node-2")
		var keys []string
		write := func() {
			for range 10 {
				keys = append(keys, fmt.Sprint("key", len(keys)))
			}
			must(t, "MSET", writer.MSet(t.Context(), pairsOf(keys, "v")...).Err())
		}
		for range 3 {
			write()
			if info := reader.Info(t.Context(), "keyspace").Val(); !strings.Contains(info, fmt.Sprintf("db0:keys=%d,", len(keys))) {
				t.Errorf("with %d keys, INFO says %q", len(keys), info)
			}

			write()
			status, err := w.kv.Status(t.Context())
			must(t, "status", err)
			var total api.Usage
			for _, p := range status.Partitions {
				total = total.Plus(*p.Usage)
			}
			if total.Keys != int64(len(keys)) || total.Behind {
				t.Errorf("with %d keys, the status has %+v", len(keys), total)
			}
		}
	})
}

func TestCapacityFollowsTheData(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(8), func(t *testing.T, w *world) {
		ctx, r := t.Context(), w.Redis("node-1")
		each := func(from, to int, command func(p redis.Pipeliner, key string)) {
			t.Helper()
			p := r.Pipeline()
			for i := from; i < to; i++ {
				command(p, fmt.Sprintf("key%03d", i))
			}
			_, err := p.Exec(ctx)
			must(t, "write", err)
		}
		each(0, 300, func(p redis.Pipeliner, key string) { p.Set(ctx, key, "four", 0) })
		w.wantUsage("after writes", api.Usage{Keys: 300, Bytes: 3000})

		// Two thirds of the requests were forwarded, and count once.
		for i, id := range w.IDs() {
			if got := w.Metric(id, "kvstore_client_requests_total"); i == 0 && got < 300 || i > 0 && got != 0 {
				t.Errorf("%s counts %v requests of clients", id, got)
			}
		}

		w.verify() // stores the writes
		each(0, 100, func(p redis.Pipeliner, key string) { p.Set(ctx, key, strings.Repeat("v", 104), time.Hour) })
		each(250, 350, func(p redis.Pipeliner, key string) { p.Del(ctx, key) })
		// The cluster remembers this answer in a key of its own.
		_, err := w.ClientWith(client.Config{RequestIDs: client.OnAllWrites}).Set(ctx, "key249", []byte("four"))
		must(t, "set", err)
		w.wantUsage("after overwrites and deletions", api.Usage{Keys: 250, Expiring: 100, Bytes: 12500})

		each(0, 10, func(p redis.Pipeliner, key string) { p.PExpire(ctx, key, time.Millisecond) })
		w.Eventually("the keys to expire", func() bool { return r.DBSize(ctx).Val() == 240 })
		left := api.Usage{Keys: 240, Expiring: 90, Bytes: 11400}
		w.wantUsage("after expiry", left)

		w.KillAndRestart(w.IDs()...)
		w.wantUsage("after a crash of all nodes", left)
		w.Add(newcomer)
		w.settle()
		w.wantUsage("after moves", left)
	})
}
