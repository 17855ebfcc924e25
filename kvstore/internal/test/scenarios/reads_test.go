package scenarios

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const (
	readsHere      = `kvstore_reads_total{answered="here"}`
	readsElsewhere = `kvstore_reads_total{answered="elsewhere"}`
)

// readsOn returns by how much f raises a metric on each node.
func (w *world) readsOn(metric string, f func()) (counts []int) {
	w.t.Helper()
	for _, id := range w.IDs() {
		counts = append(counts, -int(w.Metric(id, metric)))
	}
	f()
	for i, id := range w.IDs() {
		counts[i] += int(w.Metric(id, metric))
	}
	return counts
}

func words(text string) (command []any) {
	for word := range strings.FieldsSeq(text) {
		command = append(command, word)
	}
	return command
}

func TestEveryNodeReadsWithoutARoundTrip(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		ctx := t.Context()
		long := words("RPUSH list")
		for i := range 500 {
			long = append(long, i)
		}
		pipeline(t, w.redisWithoutRetries("node-1"), words("MSET a 1 b 2 c 3 pointer b"), words("SET expiring 4 EX 100"), words("HSET hash f 5"), long)
		const join = `return redis.call('GET', KEYS[1]) .. redis.call('GET', KEYS[2])`
		const follow = `return redis.call('GET', redis.call('GET', KEYS[1]))`
		reads := map[string][][]any{
			"1":                      {words("GET a")},
			"nil":                    {words("GET absent")},
			"4":                      {words("GET expiring")},
			"[1 2 3 <nil>]":          {words("MGET a b c absent")},
			"5":                      {words("HGET hash f")},
			"[250 251]":              {words("LRANGE list 250 251")},
			"WRONGTYPE":              {words("GET list")},
			"1 2 3 5 500":            {words("GET a"), words("GET b"), words("GET c"), words("HGET hash f"), words("LLEN list")},
			"OK QUEUED QUEUED [1 2]": {words("MULTI"), words("GET a"), words("GET b"), words("EXEC")},
			"12":                     {{"EVAL", join, 2, "a", "b"}},
			"23":                     {{"EVAL_RO", join, 2, "b", "c"}},
			"2":                      {{"EVAL", follow, 1, "pointer"}},
		}
		for _, id := range w.IDs() {
			r := w.redisWithoutRetries(id)
			digest := r.ScriptLoad(ctx, follow).Val()
			reads["2 2 2 3"] = [][]any{
				{"EVAL_RO", follow, 1, "pointer"}, {"EVALSHA_RO", digest, 1, "pointer"}, {"EVALSHA", digest, 1, "pointer"}, words("GET c"),
			}
			for want, commands := range reads {
				w.wantRoundTrips(fmt.Sprint(commands, " on ", id), 0, func() {
					if got := strings.Join(pipeline(t, r, commands...), " "); got != want {
						t.Errorf("%v on %s answers %s, want %s", commands, id, got, want)
					}
				})
			}
			embedded := w.Store(id).Client()
			w.wantRoundTrips("HTTP and the embedded client on "+id, 0, func() {
				_, many := w.Request(id, http.MethodPost, kvwire.PathMGet, `{"keys":["a","b","c"]}`)
				value, err := embedded.Get(ctx, "b")
				if got := w.Get(id, kvwire.PathKV+"a"); got != "1" || err != nil || string(value.Data) != "2" || !strings.Contains(many, `"3"`) {
					t.Errorf("%s answers %q, %s, and %q, %v", id, got, many, value.Data, err)
				}
			})
		}
	})
}

func TestOnlyAKeyWithAnUnfinishedWriteIsReadOnThePrimary(t *testing.T) {
	run(t, partitions(1), func(t *testing.T, w *world) {
		ctx := t.Context()
		primary := w.WaitPrimary("a")
		followers := slices.DeleteFunc(w.IDs(), func(id string) bool { return id == primary })
		writer, reader := w.redisWithoutRetries(primary), w.redisWithoutRetries(followers[0])
		want := func(key, value string, elsewhere int) {
			t.Helper()
			before := w.Metric(followers[0], readsElsewhere)
			got := reader.Get(ctx, key).Val()
			if asked := int(w.Metric(followers[0], readsElsewhere) - before); got != value || asked != elsewhere {
				t.Errorf("%s is %q after %d questions, want %q after %d", key, got, asked, value, elsewhere)
			}
		}
		must(t, "MSET", writer.MSet(ctx, "a", "old", "b", "old").Err())

		w.Disk(followers[1]).SetDelay(100 * time.Millisecond)
		var writing sync.WaitGroup
		writing.Go(func() { must(t, "SET", writer.Set(ctx, "a", "new", 0).Err()) })
		<-time.After(50 * time.Millisecond)
		want("a", "old", 1)
		want("b", "old", 0)
		writing.Wait()
		want("a", "new", 1)
		<-time.After(20 * time.Millisecond) // the notice of the commit arrives
		want("a", "new", 0)

		must(t, "PEXPIRE", writer.PExpire(ctx, "b", time.Second).Err())
		<-time.After(20 * time.Millisecond)
		want("b", "old", 1)
	})
}

// lease is the default length of a lease.
const lease = time.Second

func TestACopyStopsReadingBeforeWritesGoOnWithoutIt(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(w *world, victim, primary string)
		// within is the limit for the write. The primary takes one lease to give up a copy.
		within time.Duration
	}{
		"it is cut off":              {func(w *world, victim, _ string) { w.Isolate(victim) }, lease * 5 / 4},
		"it is cut from the primary": {func(w *world, victim, primary string) { w.Cut(victim, primary) }, lease * 5 / 4},
		"it hears nothing":           {func(w *world, victim, _ string) { w.deafen(victim) }, 2 * lease},
		"its disk hangs":             {func(w *world, victim, _ string) { w.Disk(victim).SetDelay(5 * time.Second) }, 2 * lease},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(16), func(t *testing.T, w *world) {
				ctx := t.Context()
				w.settle()
				others := slices.DeleteFunc(w.IDs(), func(id string) bool { return id == w.CurrentLeader() })
				primary, victim := others[0], others[1]
				key := keyWithPrimary(w, primary)
				writer := w.redisWithoutRetries(primary)
				reader := w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(victim), MaxRetries: -1, ReadTimeout: lease})
				must(t, "SET", writer.Set(ctx, key, "old", 0).Err())
				w.wantRoundTrips("GET", 0, func() { must(t, "GET", reader.Get(ctx, key).Err()) })

				w.Clock(victim).SetRate(0.99)
				tt.fault(w, victim, primary)
				began := time.Now()
				must(t, "SET", writer.Set(ctx, key, "new", 0).Err())
				if took := time.Since(began); took > tt.within {
					t.Errorf("the write takes %v, want at most %v", took, tt.within)
				}
				if got := reader.Get(ctx, key).Val(); got == "old" {
					t.Error("the copy answers with the old value")
				}
				w.Disk(victim).SetDelay(0)
			})
		})
	}
}

// A node that runs confirms its departures, so that writes do not wait for its read leases.
func TestPlannedChangesDoNotStopWrites(t *testing.T) {
	run(t, partitions(8), func(t *testing.T, w *world) {
		w.settle()
		r := w.redisWithoutRetries("node-1")
		writing, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		defer writer.Wait()
		defer stop()
		writer.Go(func() {
			for i := 0; writing.Err() == nil; i++ {
				began := time.Now()
				err := r.Set(t.Context(), fmt.Sprint("key-", i%spreadKeys), i, 0).Err()
				if took := time.Since(began); err != nil || took > lease/2 {
					t.Errorf("a write takes %v: %v", took, err)
				}
				<-time.After(10 * time.Millisecond)
			}
		})
		w.Add("node-4")
		w.WaitReady()
		w.settle()
		w.Stop("node-3")
		w.Restart("node-3")
		w.settle()
		must(t, "decommission", w.operator().Decommission(t.Context(), "node-2"))
	})
}

// deafen drops all that other nodes send to one.
func (w *world) deafen(id string) {
	for _, other := range w.IDs() {
		if other != id {
			w.CutOneWay(other, id)
		}
	}
}

// Each of two clients writes a key and then reads the other's, in one pipeline. One of them must see the other.
func TestAReadOfAPipelineFollowsItsEarlierWrite(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		w.delayAllLinks(2 * time.Millisecond)
		keys := []string{keyWithPrimary(w, "node-1"), keyWithPrimary(w, "node-2")}
		for _, nodes := range [][]string{{"node-1", "node-2"}, {"node-2", "node-1"}, {"node-3", "node-3"}} {
			var seen [2]string
			var clients sync.WaitGroup
			for i, id := range nodes {
				must(t, "SET", w.redisWithoutRetries(id).Set(t.Context(), keys[i], "old", 0).Err())
			}
			<-time.After(50 * time.Millisecond)
			for i, id := range nodes {
				r := w.redisWithoutRetries(id)
				clients.Go(func() { seen[i] = pipeline(t, r, []any{"SET", keys[i], "new"}, []any{"GET", keys[1-i]})[1] })
			}
			clients.Wait()
			if !slices.Contains(seen[:], "new") {
				t.Errorf("on %v, the clients see %v", nodes, seen)
			}
		}
	})
}

// keysOfOnePrimary returns two keys of one primary, and the followers of the first. The second has another
// follower, and the Raft leader is not among those of the first.
func (w *world) keysOfOnePrimary() (primary, first, second string, followers []string) {
	ck := w.operator()
	nodesOf := func(key string) (ids []string) {
		partition, err := ck.GetPartition(key)
		must(w.t, "find the partition", err)
		ids = []string{partition.Primary}
		for _, n := range ck.GetReplicas(partition) {
			ids = append(ids, n.ID)
		}
		return ids
	}
	for i := range spreadKeys * spreadKeys {
		first, second = fmt.Sprint("key-", i/spreadKeys), fmt.Sprint("key-", i%spreadKeys)
		a, b := nodesOf(first), nodesOf(second)
		if a[0] == b[0] && !slices.Contains(a, b[1]) && !slices.Contains(a[1:], w.CurrentLeader()) {
			return a[0], first, second, a[1:]
		}
	}
	w.t.Fatal("there are no such keys")
	return "", "", "", nil
}

// A pipeline's second write waits behind a fence for its first one, both of whose followers hang.
func TestAStuckPartitionStopsAnotherOneOnlyBriefly(t *testing.T) {
	config := partitions(32)
	config.Nodes = 5
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		primary, stuck, healthy, lost := w.keysOfOnePrimary()
		r := w.redisWithoutRetries(primary)
		must(t, "PING", r.Ping(t.Context()).Err())
		for _, id := range lost {
			w.Disk(id).SetDelay(6 * time.Second)
			defer w.Disk(id).SetDelay(0)
		}
		got := pipeline(t, r, []any{"SET", stuck, 1}, []any{"SET", healthy, 1}, []any{"GET", healthy})
		if want := []string{"UNKNOWN", "OK", "1"}; !slices.Equal(got, want) {
			t.Errorf("the answers are %v, want %v", got, want)
		}
	})
}

func TestTheGoClientChoosesItsCopy(t *testing.T) {
	config := partitions(16)
	config.Zones = []string{"a", "b", "c"}
	run(t, config, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		w.setAll("key-", "value")
		connected := func(zone string) *client.Client {
			kv := w.ClientWith(client.Config{Zone: zone})
			for range 3 { // it opens connections in the background
				for i := range spreadKeys {
					_, err := kv.Get(ctx, fmt.Sprint("key-", i))
					must(t, "get", err)
				}
				<-time.After(time.Second)
			}
			return kv
		}
		read := func(kv *client.Client, count int, key func(i int) string) []int {
			return w.readsOn(readsHere, func() {
				for i := range count {
					_, err := kv.Get(ctx, key(i))
					must(t, "get", err)
				}
			})
		}
		each := func(i int) string { return fmt.Sprint("key-", i) }
		busy := func(int) string { return "key-1" }

		near := connected("b")
		if got, want := read(near, spreadKeys, each), []int{0, spreadKeys, 0}; !slices.Equal(got, want) {
			t.Errorf("the nodes answer %v reads of a client in zone b, want %v", got, want)
		}
		if got, want := read(near, 300, busy), []int{0, 300, 0}; !slices.Equal(got, want) {
			t.Errorf("the nodes answer %v reads of its busy key, want %v", got, want)
		}
		if got := read(connected("nowhere"), 600, busy); slices.Min(got) < 100 {
			t.Errorf("the nodes answer %v reads of a busy key", got)
		}
		changing := func(i int) string {
			if i%20 == 0 {
				_, err := near.Set(ctx, "changing", nil)
				must(t, "set", err)
			}
			return "changing"
		}
		if got := read(connected("nowhere"), 600, changing); slices.Max(got) != 600 {
			t.Errorf("the nodes answer %v reads of a busy key that another client changes, want all on its primary", got)
		}
		w.Kill("node-2")
		w.kv = near
		w.wantAll("key-", "value")
	})
}

func TestFollowersAnswerAClusterClientAfterReadOnly(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		key := keyWithPrimary(w, "node-2")
		r := w.RedisWith(redis.Options{Addr: kvtest.RedisClusterAddr("node-1"), MaxRetries: -1})
		must(t, "SET", w.RedisCluster().Set(ctx, key, "value", 0).Err())
		get := []any{"GET", key}
		got := pipeline(t, r, get, words("READONLY"), get, []any{"SET", key, "other"}, words("READWRITE"), get)
		if want := []string{"MOVED", "OK", "value", "MOVED", "OK", "MOVED"}; !slices.Equal(got, want) {
			t.Errorf("the answers are %v, want %v", got, want)
		}
		got = pipeline(t, r, words("READONLY"), words("MULTI"), get, words("EXEC"), words("MULTI"), get, []any{"DEL", key}, words("EXEC"))
		if want := []string{"OK", "OK", "QUEUED", "[value]", "OK", "QUEUED", "MOVED", "EXECABORT"}; !slices.Equal(got, want) {
			t.Errorf("the answers in transactions are %v, want %v", got, want)
		}

		replicas := redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: []string{kvtest.RedisClusterAddr("node-1")}, ReadOnly: true, Dialer: w.Dial, PoolSize: 100,
			MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		})
		defer replicas.Close()
		counts := w.readsOn("kvstore_reads_total", func() {
			for i := range 40 {
				must(t, "SET", replicas.Set(ctx, key, i, 0).Err())
				if got, err := replicas.Get(ctx, key).Int(); got != i || err != nil {
					t.Fatalf("a replica answers %d, %v after %d", got, err, i)
				}
			}
		})
		if counts[0]+counts[2] != 40 {
			t.Errorf("the nodes have got %v reads, want all on the followers", counts)
		}
	})
}

func TestANodeAsksOnlyForThePartitionsThatItLacks(t *testing.T) {
	config := partitions(16)
	config.Nodes = 5
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		w.setAll("key-", "value")
		r := w.redisWithoutRetries("node-1")
		var all, own []string
		for i := range spreadKeys {
			key := fmt.Sprint("key-", i)
			partition, err := w.Node("node-1").GetPartition(key)
			must(t, "find the partition", err)
			all = append(all, key)
			if slices.ContainsFunc(partition.InSync, func(m clusterkit.Member) bool { return m.Node == "node-1" }) {
				own = append(own, key)
			}
		}
		mget := func(keys []string) func() {
			return func() {
				values, err := r.MGet(t.Context(), keys...).Result()
				if err != nil || slices.ContainsFunc(values, func(v any) bool { return v != "value" }) {
					t.Errorf("MGET answers %v, %v", values, err)
				}
			}
		}
		w.wantRoundTrips("MGET of its own keys", 0, mget(own))
		w.wantRoundTrips("MGET of all keys", 2, mget(all))
	})
}
