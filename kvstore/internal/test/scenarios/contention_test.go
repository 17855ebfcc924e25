package scenarios

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// incrementAll increments keys in one transaction.
func incrementAll(t *testing.T, r *redis.Client, keys ...string) error {
	_, err := r.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
		for _, key := range keys {
			p.Incr(t.Context(), key)
		}
		return nil
	})
	return err
}

// crowd runs a step of many clients, which connect to all nodes, and returns the round trips of all.
func (w *world) crowd(clients, steps int, step func(r *redis.Client, client, step int) error) int {
	var nodes []*redis.Client
	for _, id := range w.IDs() {
		nodes = append(nodes, w.redisWithoutRetries(id))
	}
	return w.RoundTrips(func() {
		var running sync.WaitGroup
		for c := range clients {
			running.Go(func() {
				for s := range steps {
					if err := step(nodes[c%len(nodes)], c, s); err != nil {
						w.t.Errorf("client %d, step %d: %v", c, s, err)
					}
				}
			})
		}
		running.Wait()
	})
}

func (w *world) wantNumber(key string, want int) {
	w.t.Helper()
	if got, err := w.kv.Get(w.t.Context(), key); err != nil || string(got.Data) != strconv.Itoa(want) {
		w.t.Errorf("%s is %s, %v, want %d", key, got.Data, err, want)
	}
}

// Alone, each transaction would hold the keys for three round trips.
func TestTransactionsOnBusyKeysShareTheirCommits(t *testing.T) {
	const clients, steps = 30, 4
	run(t, partitions(16), func(t *testing.T, w *world) {
		a, b := keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		loads := map[string]func(r *redis.Client, client, step int) error{
			"the same two keys": func(r *redis.Client, _, _ int) error { return incrementAll(t, r, a, b) },
			"with a third key of their own": func(r *redis.Client, client, step int) error {
				return incrementAll(t, r, a, b, fmt.Sprint("job:", client, ".", step))
			},
			"one busy key": func(r *redis.Client, client, step int) error {
				return incrementAll(t, r, a, fmt.Sprint("job:", client, ".", step))
			},
			"the Go client": func(*redis.Client, int, int) error {
				_, err := w.kv.Batch(t.Context(), plusOne(a), plusOne(b))
				return err
			},
		}
		for name, load := range loads {
			trips := w.crowd(clients, steps, load)
			t.Logf("%s: %d round trips", name, trips)
			if trips > clients*steps {
				t.Errorf("%s: %d transactions take %d round trips", name, clients*steps, trips)
			}
		}
		w.wantNumber(a, len(loads)*clients*steps)
		w.wantNumber(b, (len(loads)-1)*clients*steps)
	})
}

func plusOne(key string) api.Command {
	return api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: 1}
}

func TestEachMemberOfAGroupWritesAVersionOfItsOwn(t *testing.T) {
	const clients = 12
	run(t, partitions(16), func(t *testing.T, w *world) {
		keys := []string{keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")}
		var mu sync.Mutex
		versions := [2][clients]string{}
		w.crowd(clients, 1, func(*redis.Client, int, int) error {
			results, err := w.kv.Batch(t.Context(), plusOne(keys[0]), plusOne(keys[1]))
			mu.Lock()
			defer mu.Unlock()
			for i, r := range results {
				versions[i][r.Number-1] = r.Version
			}
			return err
		})
		for i, key := range keys {
			all := versions[i][:]
			if len(slices.Compact(slices.Sorted(slices.Values(all)))) != clients {
				t.Errorf("the values of %s have the versions %v", key, all)
			}
			for n, version := range all {
				_, err := w.kv.Batch(t.Context(), api.Command{Op: api.OpGet, Key: []byte(key), If: api.IfVersion, Version: version})
				if isCurrent := n == clients-1; (err == nil) != isCurrent {
					t.Errorf("a condition on the version of %s = %d: %v", key, n+1, err)
				}
			}
		}
	})
}

func TestAWatchShowsEachMemberOfAGroupWithItsVersion(t *testing.T) {
	const clients = 9
	run(t, partitions(16), func(t *testing.T, w *world) {
		busy, elsewhere := keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		next, stop := iter.Pull2(w.kv.Watch(t.Context(), "{"+busy+"}", ""))
		defer stop()
		_, err, _ := next()
		must(t, "the first event", err)

		// Each client also writes a key of its own in the partition of the busy one.
		answered := make([]string, clients)
		w.crowd(clients, 1, func(_ *redis.Client, client, _ int) error {
			own := fmt.Sprint("{", busy, "}", client)
			results, err := w.kv.Batch(t.Context(), plusOne("{"+busy+"}"), plusOne(own), plusOne(elsewhere))
			if err != nil {
				return err
			}
			if results[0].Version != results[1].Version {
				t.Errorf("one batch has the versions %s and %s in one partition", results[0].Version, results[1].Version)
			}
			answered[results[0].Number-1] = results[0].Version
			return nil
		})

		var watched []string
		for len(watched) < clients {
			event, err, _ := next()
			must(t, "an event", err)
			for _, change := range event.Changes {
				if change.Key == "{"+busy+"}" {
					watched = append(watched, change.Version)
				}
			}
		}
		if !slices.Equal(watched, answered) {
			t.Errorf("the watch shows the versions %v, and the clients got %v", watched, answered)
		}
	})
}

func TestATransactionOnALostPartitionFailsNoOtherOnItsBusyKey(t *testing.T) {
	config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 16, ReplicationFactor: 1}}
	run(t, config, func(t *testing.T, w *world) {
		victim := w.others(w.Leader())[0]
		survivors := w.others(victim)
		a, b, lost := keyWithPrimary(w, survivors[0]), keyWithPrimary(w, survivors[1]), keyWithPrimary(w, victim)
		r := w.redisWithoutRetries(survivors[0])
		for range 4 { // now both keys count as busy
			must(t, "before the fault", incrementAll(t, r, a, b))
		}
		w.Kill(victim)
		var clients sync.WaitGroup
		for i := range 9 {
			clients.Go(func() {
				if i%3 > 0 {
					if err := incrementAll(t, r, a, b); err != nil {
						t.Errorf("without the lost key: %v", err)
					}
				} else if err := incrementAll(t, r, a, b, lost); err == nil {
					t.Error("a transaction succeeds with the lost key")
				}
			})
		}
		clients.Wait()
		w.wantNumber(a, 4+6)
	})
}

func TestAScriptThatNamesItsKeyByACounterNeverFails(t *testing.T) {
	const clients, steps = 12, 10
	const enqueue = `local id = redis.call("INCR", KEYS[1]) redis.call("SET", "job:" .. id, ARGV[1]) return id`
	run(t, partitions(16), func(t *testing.T, w *world) {
		var mu sync.Mutex
		jobs := map[int]string{}
		trips := w.crowd(clients, steps, func(r *redis.Client, client, step int) error {
			job := fmt.Sprint(client, ".", step)
			id, err := r.Eval(t.Context(), enqueue, []string{"counter"}, job).Int()
			mu.Lock()
			defer mu.Unlock()
			jobs[id] = job
			return err
		})
		t.Logf("%d round trips", trips)
		if trips > 3*clients*steps {
			t.Errorf("%d scripts take %d round trips", clients*steps, trips)
		}
		w.wantNumber("counter", clients*steps)
		for id := 1; id <= clients*steps; id++ {
			if got, err := w.kv.Get(t.Context(), fmt.Sprint("job:", id)); err != nil || string(got.Data) != jobs[id] {
				t.Errorf("job %d is %q, %v, want %q", id, got.Data, err, jobs[id])
			}
		}
	})
}

func TestSeveralSuchScriptsInOneTransactionNeverFail(t *testing.T) {
	const clients, steps, scripts = 12, 2, 20
	const enqueue = `return redis.call("SET", "job:" .. redis.call("INCR", "counter"), "")`
	for name, declared := range map[string][]string{"declared counter": {"counter"}, "undeclared counter": nil} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(16), func(t *testing.T, w *world) {
				w.setAllRoundTrips(4 * time.Millisecond)
				enqueueMany := func(r *redis.Client) error {
					p := r.TxPipeline()
					for range scripts {
						p.Eval(t.Context(), enqueue, declared)
					}
					_, err := p.Exec(t.Context())
					return err
				}
				var running sync.WaitGroup
				for c := range clients {
					r := w.redisWithoutRetries(w.IDs()[c%3])
					running.Go(func() {
						for range steps {
							if err := enqueueMany(r); err != nil {
								t.Errorf("EXEC: %v", err)
							}
						}
					})
				}
				running.Wait()
				const jobs = clients * steps * scripts
				w.wantNumber("counter", jobs)
				if keys, err := w.redisWithoutRetries("node-1").DBSize(t.Context()).Result(); err != nil || keys != jobs+1 {
					t.Errorf("there are %d keys, %v, want %d", keys, err, jobs+1)
				}
			})
		})
	}
}

func TestAScriptWithChangingKeysEndsOnANodeThatIsNoPrimary(t *testing.T) {
	const clients, steps = 12, 4
	const enqueue = `redis.call("SET", "job:" .. redis.call("INCR", KEYS[1]), "")`
	run(t, partitions(2), func(t *testing.T, w *world) {
		ids := slices.DeleteFunc(w.IDs(), func(id string) bool {
			return id == w.Map().Partitions[0].Primary || id == w.Map().Partitions[1].Primary
		})
		r := w.redisWithoutRetries(ids[0])
		w.setAllRoundTrips(2 * time.Millisecond)
		var running sync.WaitGroup
		for range clients {
			running.Go(func() {
				for range steps {
					if err := r.Eval(t.Context(), enqueue, []string{"counter"}).Err(); !errors.Is(err, redis.Nil) {
						t.Errorf("EVAL: %v", err)
					}
				}
			})
		}
		running.Wait()
		w.wantNumber("counter", clients*steps)
	})
}

func TestOtherScriptsWhoseKeysKeepChangingNeverFail(t *testing.T) {
	const clients, steps = 12, 3
	sources := []string{
		`local id = redis.call("INCR", "undeclared") redis.call("SET", "job:" .. id, "") return redis.call("INCR", "runs")`,
		`redis.call("SET", "at:" .. redis.call("TIME")[2], "") return redis.call("INCR", "runs")`,
	}
	run(t, partitions(16), func(t *testing.T, w *world) {
		w.setAllRoundTrips(4 * time.Millisecond)
		var running sync.WaitGroup
		for c := range clients {
			r := w.redisWithoutRetries(w.IDs()[c%3])
			running.Go(func() {
				for range steps {
					if err := r.Eval(t.Context(), sources[c%2], nil).Err(); err != nil {
						t.Errorf("%s: %v", sources[c%2], err)
					}
				}
			})
		}
		running.Wait()
		w.wantNumber("runs", clients*steps)
	})
}

// keepIncrementing lets clients of all nodes increment keys in transactions, until stop is called.
func (w *world) keepIncrementing(t *testing.T, keys ...string) (stop func()) {
	var clients []*redis.Client
	for i := range 6 {
		r := w.redisWithoutRetries(w.IDs()[i%3])
		must(t, "the first increment", incrementAll(t, r, keys...))
		clients = append(clients, r)
	}
	busy, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for _, r := range clients {
		writers.Go(func() {
			for busy.Err() == nil {
				if err := incrementAll(t, r, keys...); err != nil {
					t.Errorf("a busy writer: %v", err)
				}
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

func TestAScriptGetsItsTurnOnBusyKeysThatItHasNotDeclared(t *testing.T) {
	const runs = 10
	const source = `redis.call("INCR", ARGV[1]) redis.call("SET", "job:" .. redis.call("INCR", ARGV[2]), "") return 1`
	run(t, partitions(16), func(t *testing.T, w *world) {
		a, b := keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		w.setAllRoundTrips(4 * time.Millisecond)
		stop := w.keepIncrementing(t, a, b)
		defer stop()
		for i := range runs {
			r := w.redisWithoutRetries(w.IDs()[i%3])
			must(t, "EVAL", r.Eval(t.Context(), source, nil, a, b).Err())
		}
	})
}

func TestOptimisticClientsGetTheirTurnOnBusyKeys(t *testing.T) {
	const maxAttempts = 6
	run(t, partitions(16), func(t *testing.T, w *world) {
		a, b := keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		w.setAllRoundTrips(4 * time.Millisecond)
		stop := w.keepIncrementing(t, a, b)
		defer stop()

		r := w.redisWithoutRetries("node-1")
		copyWatched := func(tx *redis.Tx) error {
			value := tx.Get(t.Context(), a).Val()
			_, err := tx.TxPipelined(t.Context(), func(p redis.Pipeliner) error { return p.Set(t.Context(), b, value, 0).Err() })
			return err
		}
		for attempt := 1; ; attempt++ {
			err := r.Watch(t.Context(), copyWatched, a, b)
			if err == nil {
				break
			}
			if !errors.Is(err, redis.TxFailedErr) || attempt == maxAttempts {
				t.Fatalf("attempt %d with WATCH: %v", attempt, err)
			}
		}

		attempts := 0
		err := w.kv.Update(t.Context(), func(tx *client.Tx) error {
			attempts++
			value, err := tx.Get(a)
			if err != nil {
				return err
			}
			return tx.Set(b, value.Data)
		})
		if err != nil || attempts > maxAttempts {
			t.Errorf("Update ends after %d attempts: %v", attempts, err)
		}
	})
}

func TestUnwatchEndsAReservation(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		r, other := w.redisWithoutRetries("node-1").Conn(), w.redisWithoutRetries("node-2")
		defer r.Close()
		write := func() time.Duration {
			began := time.Now()
			must(t, "INCR", other.Incr(t.Context(), "watched").Err())
			return time.Since(began)
		}
		for range 4 {
			must(t, "WATCH", r.Do(t.Context(), "WATCH", "watched").Err())
			if took := write(); took > 100*time.Millisecond {
				t.Errorf("a write waits %v for a client with few conflicts", took)
			}
			must(t, "MULTI", r.Do(t.Context(), "MULTI").Err())
			if err := r.Do(t.Context(), "EXEC").Err(); !errors.Is(err, redis.Nil) {
				t.Fatalf("EXEC after a change: %v", err)
			}
		}
		must(t, "WATCH", r.Do(t.Context(), "WATCH", "watched").Err())
		must(t, "UNWATCH", r.Do(t.Context(), "UNWATCH").Err())
		if took := write(); took > 100*time.Millisecond {
			t.Errorf("a write waits %v after UNWATCH", took)
		}
	})
}
