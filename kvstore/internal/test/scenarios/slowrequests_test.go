package scenarios

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// slowAfter returns a cluster of three nodes with a threshold for slow requests.
func slowAfter(threshold time.Duration) kvtest.Config {
	config := partitions(6)
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) {
		o.SlowRequest = threshold
		o.AllowFlush = true
	}
	return config
}

// keyLedBy returns a key with a prefix, such that a node is the primary of the key with another prefix.
func (w *world) keyLedBy(id, hidden, prefix string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint(prefix, i)
		partition, err := w.operator().PartitionIndex([]byte(hidden + key))
		must(w.t, "find the partition", err)
		if w.Map().Partitions[partition].Primary == id {
			return key
		}
	}
}

// slowSince returns the slow requests that have ended after a time, as node-1 reports them.
func (w *world) slowSince(began time.Time) []api.SlowRequest {
	var list api.SlowRequests
	w.GetJSON("node-1", kvwire.PathSlow, &list)
	return slices.DeleteFunc(list.Requests, func(r api.SlowRequest) bool { return !r.Time.After(began) })
}

// writers returns a write for each API and kind of request, by its API and operation. All go to node-1, and
// their keys have a primary.
func (w *world) writers(primary string) map[string]func() error {
	ctx, plain, kv := w.t.Context(), w.Redis("node-1"), w.Client("node-1")
	key := func(prefix string) string { return w.keyLedBy(primary, "", prefix) }
	request := func(method, path, body string) func() error {
		return func() error {
			if status, response := w.Request("node-1", method, path, body); status >= 300 {
				return fmt.Errorf("status %d: %s", status, response)
			}
			return nil
		}
	}
	lock := 0
	return map[string]func() error{
		"redis set": func() error { return plain.Set(ctx, key("set"), "v", 0).Err() },
		"redis mset": func() error {
			return plain.MSet(ctx, key("mset"), "v", w.keyLedBy("node-1", "", "other"), "v", key("third"), "v").Err()
		},
		"redis eval": func() error {
			return plain.Eval(ctx, "return redis.call('incr', KEYS[1])", []string{key("eval")}).Err()
		},
		"redis exec": func() error {
			_, err := plain.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Incr(ctx, key("exec")).Err() })
			return err
		},
		"redis incr": func() error {
			_, err := plain.Pipelined(ctx, func(p redis.Pipeliner) error {
				for range 200 {
					p.Incr(ctx, key("pipeline"))
				}
				return nil
			})
			return err
		},
		"binary set": func() error {
			_, err := kv.Set(ctx, key("binary"), []byte("v"))
			return err
		},
		"http set":  request(http.MethodPut, kvwire.PathKV+key("http"), "value"),
		"http hset": request(http.MethodPost, kvwire.PathCommands, `{"commands":[["HSET","`+key("hash")+`","f","v"]]}`),
		"http lock": func() error {
			lock++
			return request(http.MethodPost, kvwire.PathLocks+w.keyLedBy(primary, "lock/", fmt.Sprint("lock", lock, "-"))+"?ttl=1s", "")()
		},
	}
}

func TestSlowWriteNamesItsCauseInEveryAPI(t *testing.T) {
	const delay = 120 * time.Millisecond
	// A node that delays several writes in 20 seconds is degraded, and the next write does not wait for it.
	const betweenDelays = 25 * time.Second
	run(t, slowAfter(100*time.Millisecond), func(t *testing.T, w *world) {
		w.settle()
		for _, tc := range []struct{ primary, slowDisk, want string }{
			{"node-1", "node-3", "follower node-3"},
			{"node-2", "node-3", "follower node-3"},
			{"node-1", "node-1", "fsync node-1"},
			{"node-2", "node-2", "fsync node-2"},
		} {
			for name, write := range w.writers(tc.primary) {
				<-time.After(betweenDelays)
				for range 3 { // the Go client then has its binary connections
					must(t, name, write())
					<-time.After(10 * time.Millisecond)
				}
				<-time.After(3 * time.Second)
				began := time.Now()
				w.Disk(tc.slowDisk).SetDelay(delay)
				must(t, name, write())
				w.Disk(tc.slowDisk).SetDelay(0)
				<-time.After(time.Second)

				found := w.slowSince(began)
				if len(found) != 1 {
					t.Errorf("%+v, %s: the slow requests are %+v", tc, name, found)
					continue
				}
				r := found[0]
				cause := r.Waits[0].String()
				// In a transaction, the node is the primary of one partition and a follower of another.
				spansNodes := (name == "redis mset" || name == "redis incr") && r.Waits[0].Node == tc.slowDisk
				if r.API+" "+r.Op != name || cause != tc.want && !spansNodes || r.Address == "" || r.RequestBytes == 0 || r.Partition == "" {
					t.Errorf("%+v, %s: the slow request is %+v", tc, name, r)
				}
			}
		}
		for _, peer := range []string{"node-2", "node-3"} {
			if !strings.Contains(w.Get("node-1", "/metrics"), `kvstore_replication_duration_seconds_count{peer="`+peer+`"}`) {
				t.Errorf("node-1 has no replication latency for %s", peer)
			}
		}
	})
}

func TestEventsNameADegradedNodeAndItsRecovery(t *testing.T) {
	run(t, partitions(6), func(t *testing.T, w *world) {
		w.settle()
		plain, key := w.Redis("node-1"), w.keyLedBy("node-1", "", "key")
		hasEvent := func(text string) bool { return strings.Contains(w.Get("node-1", kvwire.PathClusterHistory), text) }

		w.Disk("node-3").SetDelay(120 * time.Millisecond)
		w.Eventually("the event of the degradation", func() bool {
			must(t, "set", plain.Set(t.Context(), key, "v", 0).Err())
			return hasEvent("node-3 is degraded (slow_")
		})
		w.Disk("node-3").SetDelay(0)
		w.Eventually("the event of the recovery", func() bool { return hasEvent("node-3 is no longer degraded") })
	})
}

func TestSlowRequestsNameAPausedNodeAndTheFailover(t *testing.T) {
	run(t, slowAfter(100*time.Millisecond), func(t *testing.T, w *world) {
		w.settle()
		paused := "node-3"
		if w.Leader() == paused {
			paused = "node-2"
		}
		plain := w.Redis("node-1")
		followed, led := w.keyLedBy("node-1", "", "followed"), w.keyLedBy(paused, "", "led")
		must(t, "connect", plain.Set(t.Context(), led, "v", 0).Err())

		began := time.Now()
		w.Pause(paused)
		var writes sync.WaitGroup
		for _, key := range []string{followed, led} {
			writes.Go(func() { plain.Set(t.Context(), key, "v", 0) })
		}
		writes.Wait()
		w.Resume(paused)

		causes := map[string]string{}
		for _, r := range w.slowSince(began) {
			causes[string(r.Key)] = r.Waits[0].String()
		}
		if causes[followed] != "follower "+paused || causes[led] != "forward "+paused && causes[led] != "failover "+paused {
			t.Errorf("with %s paused, the causes are %v", paused, causes)
		}
		w.Eventually("the event", func() bool {
			return strings.Contains(w.Get("node-1", kvwire.PathClusterHistory), paused+" was paused or cut off")
		})
	})
}

func TestSlowRequestsNameLocksAndSlowClientsButNoIntendedWait(t *testing.T) {
	run(t, slowAfter(100*time.Millisecond), func(t *testing.T, w *world) {
		w.settle()
		ctx, plain := t.Context(), w.Redis("node-1")
		began := time.Now()
		plain.BLPop(ctx, 2*time.Second, "empty")
		w.Request("node-1", http.MethodPost, kvwire.PathLocks+"held?ttl=1m", "")
		for _, id := range w.IDs() {
			w.Request(id, http.MethodPost, kvwire.PathLocks+"held?ttl=1m&wait=2s", "")
		}
		if found := w.slowSince(began); len(found) > 0 {
			t.Errorf("requests that wait on purpose are slow: %+v", found)
		}

		reserved := w.keyLedBy("node-2", "", "reserved")
		reserve := fmt.Sprintf(`{"id":{"client":"owner","seq":1},"commands":[{"op":"reserve","key":%q}]}`, reserved)
		if status, response := w.Request("node-1", http.MethodPost, kvwire.PathBatch, reserve); status != http.StatusOK {
			t.Fatalf("reserve: %s", response)
		}
		must(t, "set", plain.Set(ctx, reserved, "v", 0).Err())

		conn, err := w.Dial(ctx, "tcp", kvtest.HTTPAddr("node-1"))
		must(t, "dial", err)
		defer conn.Close()
		fmt.Fprintf(conn, "PUT %sdrip HTTP/1.1\r\nHost: node-1\r\nContent-Length: 2\r\n\r\na", kvwire.PathKV)
		<-time.After(time.Second)
		fmt.Fprint(conn, "b")
		<-time.After(time.Second)

		var got []string
		for _, r := range w.slowSince(began) {
			got = append(got, string(r.Key)+": "+r.Waits[0].String())
		}
		if want := []string{"drip: client", reserved + ": lock node-2"}; !slices.Equal(got, want) {
			t.Errorf("the causes are %q, want %q", got, want)
		}
	})
}

func TestSlowLockNamesTheHandOverOfItsPrimary(t *testing.T) {
	run(t, slowAfter(100*time.Millisecond), func(t *testing.T, w *world) {
		for _, tc := range []struct{ from, to, query string }{
			{"node-2", "node-1", "?ttl=1s"},
			{"node-3", "node-2", "?ttl=1s"},
			{"node-2", "node-1", "?ttl=1s&wait=5s"},
			{"node-1", "node-3", "?ttl=1s&wait=5s"},
		} {
			<-time.After(2 * time.Second)
			w.settle()
			name := w.keyLedBy(tc.from, "lock/", "lock")
			partition, err := w.operator().PartitionIndex([]byte("lock/" + name))
			must(t, "find the partition", err)
			w.movePrimary(partition, tc.to)

			began := time.Now()
			if status, response := w.Request("node-1", http.MethodPost, kvwire.PathLocks+name+tc.query, ""); status != http.StatusOK {
				t.Fatalf("%+v: %s", tc, response)
			}
			if found := w.slowSince(began); len(found) != 1 || found[0].Waits[0].Cause != "failover" {
				t.Errorf("%+v: the slow requests are %+v", tc, found)
			}
		}
	})
}

func TestEachRequestOfAClientCountsOnce(t *testing.T) {
	run(t, slowAfter(time.Second), func(t *testing.T, w *world) {
		w.settle()
		w.setAll("key", "v")
		ctx, plain := t.Context(), w.Redis("node-1")
		total := func() (sum float64) {
			<-time.After(time.Second)
			for _, id := range w.IDs() {
				sum += w.Metric(id, "kvstore_client_requests_total")
			}
			return sum
		}
		do := func(args ...any) func() { return func() { plain.Do(ctx, args...) } }
		request := func(method, path, body string) func() { return func() { w.Request("node-1", method, path, body) } }
		for _, tc := range []struct {
			name string
			send func()
		}{
			{"KEYS", do("KEYS", "*")},
			{"SCAN", do("SCAN", 0, "COUNT", 1000)},
			{"DBSIZE", do("DBSIZE")},
			{"RANDOMKEY", do("RANDOMKEY")},
			{"MGET", do("MGET", "key1", "key2", "key3", "key4")},
			{"BLPOP", do("BLPOP", "a", "b", "c", 1)},
			{"a script with undeclared keys", do("EVAL", "for i = 1, 9 do redis.call('incr', 'n' .. i) end", 0)},
			{"a count", request(http.MethodGet, kvwire.PathCount+"?prefix=key", "")},
			{"a stream", request(http.MethodGet, kvwire.PathScan+"?stream=true&limit=5", "")},
			{"a lock", request(http.MethodPost, kvwire.PathLocks+w.keyLedBy("node-2", "lock/", "lock")+"?ttl=1m", "")},
			{"a deletion by prefix", request(http.MethodDelete, kvwire.PathKeys+"?prefix=key1", "")},
			{"FLUSHALL", do("FLUSHALL")},
		} {
			before := total()
			tc.send()
			if counted := total() - before; counted != 1 {
				t.Errorf("%s counts as %v requests", tc.name, counted)
			}
		}
	})
}
