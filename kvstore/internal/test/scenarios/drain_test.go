package scenarios

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/engine"
)

// With this much free space, a disk has room for no new data, and for less at each step.
const (
	freeForRewrites  = engine.WriteReserve - 1<<20
	freeForDeletions = 200 << 20
	freeForNothing   = 100 << 20
)

// fillDisks leaves the same free space on all disks, and waits until the nodes have measured it.
func (w *world) fillDisks(free uint64) {
	for _, id := range w.IDs() {
		w.Disk(id).SetFree(free)
	}
	<-time.After(time.Second)
}

func wantDiskFull(t *testing.T, what string, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "almost full") {
		t.Errorf("%s on a full disk: %v", what, err)
	}
}

// pushJobs fills a list with jobs of 1 kB, so that it has pages.
func (w *world) pushJobs(r *redis.Client, key string, jobs int) {
	w.t.Helper()
	for i := range jobs {
		must(w.t, "RPUSH", r.RPush(w.t.Context(), key, job(i)).Err())
	}
}

// keyBeside returns a key in another partition than that of a key.
func (w *world) keyBeside(key string) string {
	for i := 0; ; i++ {
		if other := fmt.Sprint(key, ":", i); w.partitionIndex(other) != w.partitionIndex(key) {
			return other
		}
	}
}

func (w *world) partitionIndex(key string) int {
	index, err := w.operator().PartitionIndex([]byte(key))
	must(w.t, "partition of "+key, err)
	return index
}

func TestWorkersDrainAQueueOnFullDisks(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx := t.Context()
		r := w.redisWithoutRetries("node-1")
		const queue = "queue"
		must(t, "SADD", r.SAdd(ctx, "set", "a", "b").Err())
		w.pushJobs(r, queue, 17)

		taken := 0
		for _, free := range []uint64{freeForRewrites, freeForDeletions} {
			w.fillDisks(free)
			wantDiskFull(t, "RPUSH", r.RPush(ctx, queue, "job").Err())
			for _, working := range []string{"{queue}:working", w.keyBeside(queue)} {
				for _, move := range [][]any{
					{"BLMOVE", queue, working, "LEFT", "RIGHT", 1},
					{"LMOVE", queue, working, "LEFT", "RIGHT"},
					{"BRPOPLPUSH", queue, working, 1},
					{"RPOPLPUSH", queue, working},
				} {
					worker := w.redisWithoutRetries(w.IDs()[taken%3])
					got, err := worker.Do(ctx, move...).Text()
					must(t, fmt.Sprint(move), err)
					wantResult(t, "LREM", int64(1))(worker.LRem(ctx, working, 1, got).Result())
					taken++
				}
			}
		}
		wantResult(t, "LLEN", int64(1))(r.LLen(ctx, queue).Result())
		wantResult(t, "SMOVE", true)(r.SMove(ctx, "set", w.keyBeside("set"), "a").Result())
		wantDiskFull(t, "RENAME", r.Rename(ctx, queue, "old").Err())

		w.fillDisks(freeForNothing)
		wantDiskFull(t, "LMOVE", r.LMove(ctx, queue, "working", "LEFT", "RIGHT").Err())

		w.fillDisks(freeForRewrites)
		must(t, "RENAME", r.Rename(ctx, queue, "old").Err())
		wantDiskFull(t, "COPY", r.Copy(ctx, "old", queue, 0, false).Err())
		w.verify()
	})
}

// Transactions on the same keys usually share a group, which fails as a whole.
func TestRefusedPushesDoNotFailTheMovesOfWorkers(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		const queue, workers, jobsEach = "queue", 4, 5
		working := w.keyBeside(queue)
		w.pushJobs(w.Redis("node-1"), queue, workers*jobsEach)
		w.fillDisks(freeForRewrites)

		var clients sync.WaitGroup
		for i := range 2 * workers {
			r := w.redisWithoutRetries(w.IDs()[i%3])
			clients.Go(func() {
				for range jobsEach {
					if i < workers {
						wantDiskFull(t, "MSET", r.MSet(t.Context(), queue, "x", working, "x").Err())
					} else if err := r.Do(t.Context(), "RPOPLPUSH", queue, working).Err(); err != nil {
						t.Errorf("RPOPLPUSH: %v", err)
					}
				}
			})
		}
		clients.Wait()
	})
}

// A move between disks adds data to one of them, and must leave it the room for deletions.
func TestAMoveToAnotherDiskEndsBeforeDeletionsDo(t *testing.T) {
	config := partitions(3)
	config.Cluster.ReplicationFactor = 1
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		ctx := t.Context()
		const queue = "queue"
		working := w.keyBeside(queue)
		r := w.redisWithoutRetries(w.WaitPrimary(working))
		w.pushJobs(r, queue, 3)

		w.fillDisks(freeForRewrites)
		must(t, "RPOPLPUSH", r.Do(ctx, "RPOPLPUSH", queue, working).Err())
		w.fillDisks(freeForDeletions)
		wantDiskFull(t, "RPOPLPUSH", r.Do(ctx, "RPOPLPUSH", queue, working).Err())
		must(t, "RPOPLPUSH within a partition", r.Do(ctx, "RPOPLPUSH", queue, "{queue}:working").Err())
	})
}

// These scripts have the shapes of those in queue libraries. KEYS[1] is the queue.
const (
	reserveJob = `
local job = redis.call('lpop', KEYS[1])
if job then redis.call('zadd', KEYS[2], 60, job .. ' attempt 1') end
return job`
	leaseJob = `
redis.call('zadd', 'heartbeats', 1, 'worker')
local job = redis.call('rpoplpush', KEYS[1], KEYS[2])
local id = job:sub(1, 6)
redis.call('hset', 'task:' .. id, 'state', 'active')
redis.call('zadd', 'leases', 60, id)
return job`
	moveJob = `return redis.call('lmove', KEYS[1], KEYS[2], 'left', 'right')`
)

func TestScriptsDrainAQueueOnFullDisks(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		const queue = "queue"
		r := w.redisWithoutRetries(w.WaitPrimary(queue))
		eval := func(script, other string, args ...any) error {
			return r.Eval(t.Context(), script, []string{queue, other}, args...).Err()
		}
		w.pushJobs(r, queue, 10)
		w.delayJobs(r, "delayed", 50)

		w.fillDisks(freeForRewrites)
		must(t, "reserve", eval(reserveJob, "{queue}:reserved"))
		must(t, "reserve in another partition", eval(reserveJob, w.keyBeside(queue)))
		must(t, "lease", eval(leaseJob, "active"))
		must(t, "move the due jobs", r.Eval(t.Context(), moveDue, []string{"delayed", queue}, 100).Err())
		for what, script := range map[string]string{
			"a push":                `return redis.call('rpush', KEYS[1], 'job')`,
			"a push after a read":   `redis.call('lrange', KEYS[1], 0, 5) return redis.call('rpush', KEYS[1], 'job')`,
			"a push after no pop":   `redis.call('lpop', KEYS[2]) return redis.call('rpush', KEYS[1], 'job')`,
			"a pop that adds much":  `return redis.call('set', KEYS[2], redis.call('lpop', KEYS[1]):rep(5))`,
			"a pop that adds zeros": `redis.call('lpop', KEYS[1]) return redis.call('setrange', KEYS[2], 100000, 'x')`,
		} {
			wantDiskFull(t, what, eval(script, "{queue}:none"))
		}

		w.fillDisks(freeForDeletions)
		wantDiskFull(t, "reserve", eval(reserveJob, "{queue}:reserved"))
		must(t, "move", eval(moveJob, "active"))
		wantResult(t, "LLEN", int64(10+50-4))(r.LLen(t.Context(), queue).Result())
	})
}
