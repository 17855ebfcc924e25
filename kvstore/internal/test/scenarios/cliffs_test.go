package scenarios

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestLongValuesDoNotSplitAPipeline(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries("node-1")
		for _, size := range []int{1000, 4000, 20_000} {
			count := min(100, 400_000/size)
			value := strings.Repeat("v", size)
			w.wantRoundTrips(fmt.Sprintf("a pipeline of %d SETs of %d bytes", count, size), 3, func() {
				pipeline(t, r, forKeys(count, "SET", value)...)
			})
			for i, got := range pipeline(t, r, forKeys(count, "GET")...) {
				if got != value {
					t.Fatalf("key %d has %d bytes, want %d", i, len(got), size)
				}
			}
		}
	})
}

// The disks need longer for all writes together than the timeout of a request.
func TestABurstOfHeavyWritesWaitsInsteadOfTimingOut(t *testing.T) {
	need.FullSpeed(t)
	for _, load := range []struct{ clients, depth, size int }{{200, 1, 500_000}, {1000, 25, 4000}} {
		t.Run(fmt.Sprintf("%+v", load), func(t *testing.T) {
			run(t, partitions(1), func(t *testing.T, w *world) {
				commands := forKeys(load.depth, "SET", strings.Repeat("v", load.size))
				if failed := w.burst(load.clients, commands, 120*time.Millisecond); failed > 0 {
					t.Errorf("%d of %d writes failed", failed, load.clients*load.depth)
				}
			})
		})
	}
}

func TestABurstOfHeavyHTTPWritesWaitsInsteadOfTimingOut(t *testing.T) {
	need.FullSpeed(t)
	value := strings.Repeat("v", 500_000)
	for _, request := range []struct{ method, path, body string }{
		{http.MethodPut, "/v1/kv/k", value},
		{http.MethodPost, "/v1/commands", `{"commands":[["SET","k","` + value + `"]]}`},
	} {
		t.Run(request.method, func(t *testing.T) {
			run(t, partitions(1), func(t *testing.T, w *world) {
				w.settle()
				for _, id := range w.IDs() {
					w.Disk(id).SetDelay(300 * time.Millisecond)
					defer w.Disk(id).SetDelay(0)
				}
				var running sync.WaitGroup
				for range 200 {
					running.Go(func() {
						status, response := w.Request(w.Map().Partitions[0].Primary, request.method, request.path, request.body)
						if status >= http.StatusMultipleChoices {
							t.Errorf("status %d: %s", status, response)
						}
					})
				}
				running.Wait()
			})
		})
	}
}

func TestWritesToAnUnavailablePartitionDoNotDelayOthers(t *testing.T) {
	config := partitions(3)
	config.Cluster.ReplicationFactor = 1
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		healthy := keyWithPrimary(w, "node-1")
		unavailable := keyWithPrimary(w, "node-3")
		w.Kill("node-3")
		await.True(t, "the map shows the failure", func() bool { return !w.Map().Node("node-3").Alive })

		r := w.RedisWith(redis.Options{Addr: kvtest.RedisAddr("node-1"), MaxRetries: -1, ReadTimeout: time.Minute, PoolSize: 100})
		value := strings.Repeat("v", 500_000)
		var running sync.WaitGroup
		defer running.Wait()
		for range 40 {
			running.Go(func() { r.Set(t.Context(), unavailable, value, 0) })
		}
		<-time.After(100 * time.Millisecond) // on virtual time, they have filled the window
		began := time.Now()
		must(t, "write to a healthy partition", r.Set(t.Context(), healthy, value, 0).Err())
		if took := time.Since(began); took > time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

// burst lets each client send one pipeline to the first primary, while all disks have a delay.
func (w *world) burst(clients int, commands [][]any, delay time.Duration) (failed int64) {
	w.settle()
	options := *w.redisWithoutRetries(w.Map().Partitions[0].Primary).Options()
	options.PoolSize = clients
	options.MaxRetries = -1
	options.ReadTimeout = time.Minute
	options.WriteTimeout = time.Minute
	options.PushNotificationProcessor = nil
	r := redis.NewClient(&options)
	defer r.Close()
	for _, id := range w.IDs() {
		w.Disk(id).SetDelay(delay)
		defer w.Disk(id).SetDelay(0)
	}

	var failures atomic.Int64
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for _, reply := range pipeline(w.t, r, commands...) {
				if reply != "OK" {
					failures.Add(1)
				}
			}
		})
	}
	running.Wait()
	return failures.Load()
}
