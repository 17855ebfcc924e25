package scenarios

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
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
	short.Heavy(t)
	for _, load := range []struct{ clients, depth, size int }{{200, 1, 500_000}, {1000, 25, 4000}} {
		t.Run(fmt.Sprintf("%+v", load), func(t *testing.T) {
			run(t, partitions(1), func(t *testing.T, w *world) {
				commands := forKeys(load.depth, "SET", strings.Repeat("v", load.size))
				if failed, _ := w.burst(load.clients, commands, 120*time.Millisecond); failed > 0 {
					t.Errorf("%d of %d writes failed", failed, load.clients*load.depth)
				}
			})
		})
	}
}

func TestStuckHeavyWritesDelayOthersOnlyBriefly(t *testing.T) {
	short.Heavy(t)
	run(t, partitions(1), func(t *testing.T, w *world) {
		commands := forKeys(1, "SET", strings.Repeat("v", 500_000))
		if failed, took := w.burst(100, commands, 5*time.Second); failed != 100 || took > 4*time.Second {
			t.Errorf("%d writes failed after %v, want all within a second of their timeout", failed, took)
		}
	})
}

// burst lets each client send one pipeline to the first primary, while all disks have a delay.
func (w *world) burst(clients int, commands [][]any, delay time.Duration) (failed int64, took time.Duration) {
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

	began := time.Now()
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
	return failures.Load(), time.Since(began)
}
