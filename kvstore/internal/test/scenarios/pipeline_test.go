package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// pipeline sends commands at once, each as words, and returns their answers as text.
func pipeline(t *testing.T, r *redis.Client, commands ...[]any) (answers []string) {
	t.Helper()
	p := r.Pipeline()
	for _, command := range commands {
		p.Do(t.Context(), command...)
	}
	results, _ := p.Exec(t.Context()) // each command has its own error
	for _, result := range results {
		value, err := result.(*redis.Cmd).Result()
		switch {
		case errors.Is(err, redis.Nil):
			answers = append(answers, "nil")
		case err != nil:
			answers = append(answers, strings.Fields(err.Error())[0])
		default:
			answers = append(answers, fmt.Sprint(value))
		}
	}
	return answers
}

// forKeys returns one command for each of n keys.
func forKeys(n int, name string, arguments ...any) (commands [][]any) {
	for i := range n {
		commands = append(commands, append([]any{name, fmt.Sprint("key:", i)}, arguments...))
	}
	return commands
}

func (w *world) wantRoundTrips(what string, most int, f func()) {
	w.t.Helper()
	f() // it opens the connections
	<-time.After(100 * time.Millisecond)
	if got := w.RoundTrips(f); got > most {
		w.t.Errorf("%s takes %d round trips, want at most %d", what, got, most)
	}
	<-time.After(100 * time.Millisecond)
}

func TestRoundTripsFollowTheNodesAndNotTheCommands(t *testing.T) {
	for _, count := range []int{16, 256} {
		t.Run(fmt.Sprint(count, " partitions"), func(t *testing.T) {
			if count > 16 {
				need.FullSpeed(t)
			}
			run(t, partitions(count), countRoundTrips)
		})
	}
}

func countRoundTrips(t *testing.T, w *world) {
	r := w.redisWithoutRetries("node-1")
	value := strings.Repeat("v", 256)
	wantAll := func(commands [][]any, want string) func() {
		return func() {
			for i, got := range pipeline(t, r, commands...) {
				if got != want {
					t.Fatalf("%v answers %.20q", commands[i][:2], got)
				}
			}
		}
	}
	w.wantRoundTrips("a pipeline of 100 SETs", 3, wantAll(forKeys(100, "SET", value), "OK"))
	w.wantRoundTrips("a pipeline of 100 GETs", 0, wantAll(forKeys(100, "GET"), value))

	var keys []string
	var pairs []any
	for i := range 100 {
		keys = append(keys, fmt.Sprint("key:", i))
		pairs = append(pairs, keys[i], value)
	}
	w.wantRoundTrips("MSET of 100 keys", 4, func() { must(t, "MSET", r.MSet(t.Context(), pairs...).Err()) })
	w.wantRoundTrips("MGET of 100 keys", 0, func() { must(t, "MGET", r.MGet(t.Context(), keys...).Err()) })

	second, third := keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
	w.wantRoundTrips("MULTI on two other nodes", 4, func() { must(t, "EXEC", incrementAll(t, r, second, third)) })
	twoKeys := func(name string) (commands [][]any) {
		for i := range 50 {
			commands = append(commands, []any{name, fmt.Sprint("absent:", i), fmt.Sprint("missing:", i)})
		}
		return commands
	}
	w.wantRoundTrips("a pipeline of 50 DELs of two keys", 3, wantAll(twoKeys("DEL"), "0"))
	w.wantRoundTrips("a pipeline of 50 MGETs of two keys", 0, wantAll(twoKeys("MGET"), "[<nil> <nil>]"))
	oneKey := make([][]any, 100)
	for i := range oneKey {
		oneKey[i] = []any{"SET", second, i}
	}
	w.wantRoundTrips("100 SETs of one key elsewhere", 3, wantAll(oneKey, "OK"))
}

func TestEachCommandOfAPipelineHasItsOwnAnswer(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries("node-1")
		a, b, c := keyWithPrimary(w, "node-1"), keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		const setNamed = `redis.call("SET", "named:" .. redis.call("INCR", KEYS[1]), "x") return 7`
		story := []struct {
			command []any
			want    string
		}{
			{[]any{"SET", b, "text"}, "OK"},
			{[]any{"INCR", b}, "ERR"},
			{[]any{"INCR", c}, "1"},
			{[]any{"GET", a}, "nil"},
			{[]any{"SET", "", "x"}, "UNSUPPORTED"},
			{[]any{"NONSENSE"}, "ERR"},
			{[]any{"PING"}, "PONG"},
			{[]any{"MULTI"}, "OK"},
			{[]any{"SET", a, "undone"}, "QUEUED"},
			{[]any{"INCR", b}, "QUEUED"},
			{[]any{"EXEC"}, "ERR"},
			{[]any{"GET", a}, "nil"},
			{[]any{"EVAL", setNamed, 1, c}, "7"},
			{[]any{"EVAL", setNamed, 1, c}, "7"},
			{[]any{"EVAL", `redis.call("DEL", KEYS[1]) error("no")`, 1, b}, "ERR"},
			{[]any{"MGET", "named:1", "named:2", "named:3", b}, "[<nil> x x text]"},
			{[]any{"EVALSHA", strings.Repeat("0", 40), 0}, "NOSCRIPT"},
			{[]any{"RENAME", b, a}, "OK"},
			{[]any{"MOVE", c, 1}, "1"},
			{[]any{"EXISTS", b}, "0"},
			{[]any{"GET", c}, "nil"},
			{[]any{"APPEND", b, "new"}, "3"},
			{[]any{"GET", a}, "text"},
			{[]any{"SELECT", 1}, "OK"},
			{[]any{"GET", c}, "3"},
		}
		var commands [][]any
		for _, s := range story {
			commands = append(commands, s.command)
		}
		for i, got := range pipeline(t, r, commands...) {
			if got != story[i].want {
				t.Errorf("%v answers %s, want %s", story[i].command, got, story[i].want)
			}
		}
	})
}

// keysForAnOutage returns a key with the nodes that have its copies, none of which is the leader. The two
// other keys have different primaries, and no copy on those nodes.
func (w *world) keysForAnOutage() (lost string, victims []string, here, there string) {
	partitions := w.Map().Partitions
	for _, p := range partitions {
		victims = nil
		for _, member := range p.InSync {
			victims = append(victims, member.Node)
		}
		isVictim := func(m topology.Member) bool { return slices.Contains(victims, m.Node) }
		var spared []clusterkit.Partition
		for _, other := range partitions {
			if !slices.ContainsFunc(other.InSync, isVictim) && (len(spared) == 0 || spared[0].Primary != other.Primary) {
				spared = append(spared, other)
			}
		}
		if len(spared) > 1 && !slices.Contains(victims, w.Leader()) {
			return w.keyIn(p.Index), victims, w.keyIn(spared[0].Index), w.keyIn(spared[1].Index)
		}
	}
	w.t.Fatal("the map has no such partitions")
	return "", nil, "", ""
}

func TestAPipelineLeavesNoKeyLockedIfItsNodeHadTheOnlyCopies(t *testing.T) {
	config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 16, ReplicationFactor: 1}}
	run(t, config, func(t *testing.T, w *world) {
		entry := w.others(w.Leader())[0]
		there := keyWithPrimary(w, w.Leader())
		r := w.redisWithoutRetries(entry)
		writes := slices.Repeat([][]any{{"INCR", there}}, 8)
		pipeline(t, r, writes...)
		w.setAllRoundTrips(20 * time.Millisecond)
		var client sync.WaitGroup
		defer client.Wait()
		client.Go(func() { pipeline(t, r, writes...) })
		<-time.After(15 * time.Millisecond)
		w.Kill(entry)
		must(t, "a write of the key", w.redisWithoutRetries(w.WaitPrimary(there)).Incr(t.Context(), there).Err())
	})
}

func TestAnUnavailablePartitionFailsOnlyItsOwnCommands(t *testing.T) {
	for name, fault := range map[string]func(*testworld.Cluster, string){"killed": (*testworld.Cluster).Kill, "paused": (*testworld.Cluster).Pause} {
		t.Run(name, func(t *testing.T) {
			config := kvtest.Config{Nodes: 5, Cluster: clusterkit.Config{PartitionCount: 16, ReplicationFactor: 2, MinInSync: 1}}
			run(t, config, func(t *testing.T, w *world) {
				lost, victims, here, there := w.keysForAnOutage()
				r := w.redisWithoutRetries(w.WaitPrimary(here))
				incr := func(key string) []any { return []any{"INCR", key} }
				get := func(key string) []any { return []any{"GET", key} }
				pipeline(t, r, get(lost), get(there))
				for _, id := range victims {
					fault(w.Cluster, id)
				}

				got := pipeline(t, r, incr(there), incr(here), incr(there), incr(lost), incr(there), incr(here), incr(there))
				got[3] = strings.Replace(got[3], "UNKNOWN", "CLUSTERDOWN", 1)
				if want := "[1 1 2 CLUSTERDOWN 3 2 4]"; fmt.Sprint(got) != want {
					t.Errorf("writes: got %v, want %s", got, want)
				}

				// The pipeline waits only once, so the answers arrive within the default timeout of go-redis.
				<-time.After(2 * time.Second)
				began := time.Now()
				got = pipeline(t, r, get(there), get(lost), get(lost), get(here), get(lost), get(there))
				if want := "[4 CLUSTERDOWN CLUSTERDOWN 2 CLUSTERDOWN 4]"; fmt.Sprint(got) != want || time.Since(began) >= 3*time.Second {
					t.Errorf("reads: got %v after %v, want %s", got, time.Since(began), want)
				}
			})
		})
	}
}

// The writer raises the keys in their order. So a reader that begins with the last sees no value fall.
func TestPipelinesKeepTheirOrderBesideEachOther(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		const keys, rounds = 12, 20
		w.setAllRoundTrips(2 * time.Millisecond)
		w.SetDelay("node-2", "node-3", 4*time.Millisecond)
		reads := forKeys(keys, "GET")
		for i := range keys / 2 {
			reads[i], reads[keys-1-i] = reads[keys-1-i], reads[i]
		}
		writer := w.redisWithoutRetries("node-1")
		pipeline(t, writer, forKeys(keys, "SET", 100)...)

		var clients sync.WaitGroup
		for _, id := range w.IDs() {
			reader := w.redisWithoutRetries(id)
			clients.Go(func() {
				for last := ""; last != fmt.Sprint(100+rounds) && !t.Failed(); <-time.After(time.Millisecond) {
					values := pipeline(t, reader, reads...)
					last = values[0]
					for i := 1; i < keys; i++ {
						if values[i] < values[i-1] || len(values[i]) != 3 {
							t.Errorf("through %s, a pipeline reads %v", id, values)
						}
					}
				}
			})
		}
		for range rounds {
			pipeline(t, writer, forKeys(keys, "INCR")...)
			<-time.After(3 * time.Millisecond)
		}
		clients.Wait()
	})
}

func TestAPipelineOfLargeValuesIsDivided(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(16), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries("node-1")
		const size = 512 << 10
		for _, got := range pipeline(t, r, forKeys(40, "SETRANGE", size-1, "x")...) {
			if got != fmt.Sprint(size) {
				t.Fatalf("SETRANGE answers %s", got)
			}
		}
		for _, got := range pipeline(t, r, forKeys(40, "GET")...) {
			if len(got) != size {
				t.Fatalf("GET answers %.40q", got)
			}
		}

		// This MGET is too large for one request, so it runs in parts, and still in its place.
		mget := []any{"MGET"}
		for _, get := range forKeys(40, "GET") {
			mget = append(mget, get[1])
		}
		got := pipeline(t, r, slices.Concat(forKeys(8, "STRLEN"), [][]any{mget}, forKeys(8, "DEL"))...)
		if len(got[8]) < 40*size || got[16] != "1" {
			t.Errorf("MGET answers %.40q with %d bytes, and DEL %s", got[8], len(got[8]), got[16])
		}
	})
}

// Each node measures for itself how far the time of day is from the cluster's clock.
func TestADateIsTheSameThroughEveryWayToItsKey(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		w.setAll("key", "the clock follows the time of day until the first write")
		for i, id := range w.IDs() {
			w.Clock(id).ShiftTimeOfDay(time.Duration(100+7*i) * time.Millisecond)
		}
		<-time.After(5 * time.Second)
		const date = "4000000000000"
		r := w.redisWithoutRetries("node-1")
		a, b, c := keyWithPrimary(w, "node-1"), keyWithPrimary(w, "node-2"), keyWithPrimary(w, "node-3")
		copied, scripted := "{"+c+"}copy", "{"+b+"}script"
		pipeline(t, r,
			[]any{"SET", a, "x", "PXAT", date},
			[]any{"SET", b, "x", "PXAT", date},
			[]any{"SET", c, "x"},
			[]any{"PEXPIREAT", c, date},
			[]any{"COPY", b, copied},
			[]any{"EVAL", `return redis.call("SET", KEYS[2], "x", "PXAT", ARGV[1])`, 2, a, scripted, date},
		)
		var reads [][]any
		for _, key := range []string{a, b, c, copied, scripted} {
			reads = append(reads, []any{"PEXPIRETIME", key})
		}
		for i, together := range pipeline(t, r, reads...) {
			if alone := pipeline(t, r, reads[i])[0]; alone != date || together != date {
				t.Errorf("%v answers %s alone, and %s in a pipeline", reads[i], alone, together)
			}
		}
	})
}

// The first write of the pipeline waits for slow disks, while the second is committed on other nodes.
func TestAScanFindsTheEarlierWriteOfAPipeline(t *testing.T) {
	config := kvtest.Config{Nodes: 5, Cluster: clusterkit.Config{PartitionCount: 16, ReplicationFactor: 2, MinInSync: 1}}
	for name, finds := range map[string]func(r *redis.Client, data string) (bool, error){
		"KEYS": func(r *redis.Client, data string) (bool, error) {
			keys, err := r.Keys(context.Background(), data+"*").Result()
			return len(keys) == 1, err
		},
		"DBSIZE": func(r *redis.Client, _ string) (bool, error) {
			keys, err := r.DBSize(context.Background()).Result()
			return keys == 2, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, config, func(t *testing.T, w *world) {
				w.settle()
				data, slow, ready, _ := w.keysForAnOutage()
				writer := w.redisWithoutRetries(w.WaitPrimary(ready))
				reader := w.redisWithoutRetries(w.WaitPrimary(data))
				pipeline(t, writer, []any{"DEL", data}, []any{"DEL", ready}) // it opens the connections
				for _, id := range slow {
					w.Disk(id).SetDelay(100 * time.Millisecond)
				}
				var client sync.WaitGroup
				defer client.Wait()
				client.Go(func() { pipeline(t, writer, []any{"SET", data, 1}, []any{"SET", ready, 1}) })
				<-time.After(20 * time.Millisecond)
				must(t, "GET of the second key", reader.Get(t.Context(), ready).Err())
				if found, err := finds(reader, data); !found || err != nil {
					t.Errorf("%s misses the first key: %v", name, err)
				}
			})
		})
	}
}
