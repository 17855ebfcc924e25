package scenarios

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// patientRedis returns a client that neither times out nor repeats a command.
func (w *world) patientRedis(id string) *redis.Client {
	return w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(id), ReadTimeout: -1, WriteTimeout: -1, MaxRetries: -1})
}

func namesWithNumbers(prefix string, count int) []string {
	names := make([]string, count)
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	return names
}

func TestEXECChecksAHundredThousandAbsentKeys(t *testing.T) {
	need.FullSpeed(t)
	run(t, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 2}}, func(t *testing.T, w *world) {
		r := w.patientRedis(w.IDs()[0])
		keys := namesWithNumbers("absent", 100_000)
		execAfter := func(meanwhile func()) error {
			return r.Watch(t.Context(), func(tx *redis.Tx) error {
				meanwhile()
				_, err := tx.TxPipelined(t.Context(), func(p redis.Pipeliner) error { return p.Incr(t.Context(), "runs").Err() })
				return err
			}, keys...)
		}
		must(t, "EXEC", execAfter(func() {}))
		err := execAfter(func() {
			r.Set(t.Context(), keys[7], "v", 0)
			r.Del(t.Context(), keys[7])
		})
		if !errors.Is(err, redis.TxFailedErr) {
			t.Errorf("EXEC after a watched key was set and deleted: %v", err)
		}
	})
}

func TestWaitersGetTheLargestElementsInTheirOrder(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(2), func(t *testing.T, w *world) {
		others := w.others(w.WaitPrimary("jobs"))
		elements := []string{largestValue("first"), largestValue("second")[:3<<20]}
		var waiters sync.WaitGroup
		for i, id := range others {
			waiters.Go(func() {
				got, err := w.patientRedis(id).BLPop(t.Context(), 0, "jobs").Result()
				if err != nil || got[1] != elements[i] {
					t.Errorf("waiter %d got %.10q: %v", i, got, err)
				}
			})
			<-time.After(50 * time.Millisecond)
		}
		r := w.patientRedis(others[0])
		must(t, "RPUSH", r.RPush(t.Context(), "jobs", elements).Err())
		waiters.Wait()

		const jobs = 3000
		w.delayJobs(r, "delayed", jobs)
		if _, got, err := r.BZMPop(t.Context(), time.Second, "min", jobs, "delayed").Result(); len(got) != jobs {
			t.Errorf("BZMPOP got %d jobs: %v", len(got), err)
		}
		if err := r.BLPop(t.Context(), time.Second, namesWithNumbers("k", 40_000)...).Err(); !redis.HasErrorPrefix(err, "LIMIT keys") {
			t.Errorf("BLPOP of too many keys: %v", err)
		}
	})
}

// slowlyMoved is the number of jobs that [world.moveSlowly] moves. They are ten pieces, each of which is
// logged twice, so that takes at least twenty delays of the disk.
const slowlyMoved = 10_000

// moveSlowly begins a large request that fills the list "due", and returns when that is locked. A slow
// disk keeps it so for longer than any timeout of a small request.
func (w *world) moveSlowly(r *redis.Client, clients *sync.WaitGroup) {
	w.delayJobs(r, "delayed", slowlyMoved)
	for _, id := range w.IDs() {
		w.Disk(id).SetDelay(300 * time.Millisecond)
	}
	clients.Go(func() { w.wantScript(r, slowlyMoved, moveDue, []string{"delayed", "due"}, "+inf") })
	hasty := w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(w.IDs()[0]), ReadTimeout: time.Second, MaxRetries: -1})
	w.Eventually("the list is locked", func() bool { return hasty.LLen(w.t.Context(), "due").Err() != nil })
}

// The requests begin at all offsets within a timeout, so that the lock ends shortly before that of one.
func TestRequestsHaveTimeLeftAfterALargeOne(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		var clients sync.WaitGroup
		w.moveSlowly(w.patientRedis(w.IDs()[0]), &clients)
		commands := [][]any{
			{"KEYS", "*"}, {"DBSIZE"}, {"LLEN", "due"}, {"MGET", "due", "delayed"},
			{"RPUSH", "due", "job"}, {"EVAL", "return redis.call('rpush', 'due', 'job')", 0},
		}
		for range 25 {
			for _, id := range w.IDs() {
				r := w.patientRedis(id)
				for _, command := range commands {
					clients.Go(func() {
						if err := r.Do(t.Context(), command...).Err(); err != nil {
							t.Errorf("%v on %s: %v", command, id, err)
						}
					})
				}
			}
			<-time.After(100 * time.Millisecond)
		}
		clients.Wait()
	})
}

func TestPopsAndListingsOutlastALargeRequest(t *testing.T) {
	need.FullSpeed(t)
	config := partitions(4)
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.AllowFlush = true }
	run(t, config, func(t *testing.T, w *world) {
		r := w.patientRedis(w.IDs()[0])
		must(t, "RPUSH", r.RPush(t.Context(), "later", "a job of lower priority").Err())
		var clients sync.WaitGroup
		w.moveSlowly(r, &clients)

		gone := w.patientRedis(w.IDs()[1])
		clients.Go(func() { gone.BLPop(t.Context(), 0, "due") })
		time.AfterFunc(time.Second, func() { _ = gone.Close() })
		for _, id := range w.IDs() {
			r := w.patientRedis(id)
			for _, command := range []string{"BLPOP due later 0.1", "SCAN 0", "KEYS *", "DBSIZE", "RANDOMKEY"} {
				clients.Go(func() {
					var args []any
					for word := range strings.FieldsSeq(command) {
						args = append(args, word)
					}
					start := time.Now()
					got, err := r.Do(t.Context(), args...).Result()
					if err != nil || strings.Contains(fmt.Sprint(got), "priority") {
						t.Errorf("%s on %s: %.50v, %v", command, id, got, err)
					}
					if took := time.Since(start); command == "DBSIZE" && took < 4*time.Second {
						t.Errorf("the keys were locked for only %v, so the test shows nothing", took)
					}
				})
			}
		}
		clients.Wait()
		if left := r.LLen(t.Context(), "due").Val(); left != slowlyMoved-3 {
			t.Errorf("%d jobs were taken by three pops", slowlyMoved-left)
		}
	})
}

// The messages of the transaction are more than may wait for another node, or for a silent subscriber.
func TestSubscribersGetTheLargestMessages(t *testing.T) {
	need.FullSpeed(t)
	run(t, kvtest.Config{Nodes: 2, Cluster: clusterkit.Config{PartitionCount: 2}}, func(t *testing.T, w *world) {
		const messages = 4
		payload := largestValue("news")
		subscriber := w.patientRedis(w.IDs()[1]).Subscribe(t.Context(), "news")
		defer subscriber.Close()
		_, err := subscriber.Receive(t.Context())
		must(t, "SUBSCRIBE", err)

		r := w.patientRedis(w.IDs()[0])
		replies, err := r.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
			for range messages {
				p.Publish(t.Context(), "news", payload)
			}
			return p.Set(t.Context(), "sent", "yes", 0).Err()
		})
		must(t, "EXEC", err)
		for i := range messages {
			got, err := subscriber.ReceiveMessage(t.Context())
			if err != nil || got.Payload != payload || replies[i].(*redis.IntCmd).Val() != 1 {
				t.Fatalf("message %d is not received: %v", i, err)
			}
		}
		if err := r.Publish(t.Context(), "news", payload+"!").Err(); !redis.HasErrorPrefix(err, "LIMIT message") {
			t.Errorf("a message that is too large: %v", err)
		}
	})
}

func TestASubscriberGetsAllNotificationsOfALargeRequest(t *testing.T) {
	need.FullSpeed(t)
	config := kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 2}}
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.NotifyKeyspaceEvents = "KEA" }
	run(t, config, func(t *testing.T, w *world) {
		r := w.patientRedis(w.IDs()[0])
		subscriber := r.PSubscribe(t.Context(), "__key*")
		defer subscriber.Close()
		_, err := subscriber.Receive(t.Context())
		must(t, "PSUBSCRIBE", err)

		pairs := namesWithNumbers(strings.Repeat("k", 30), 200_000)
		must(t, "MSET", r.MSet(t.Context(), pairs).Err())
		<-time.After(500 * time.Millisecond) // meanwhile, all notifications are queued
		for i := range len(pairs) {
			if _, err := subscriber.ReceiveMessage(t.Context()); err != nil {
				t.Fatalf("notification %d: %v", i, err)
			}
		}
	})
}
