package scenarios

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// These tests send large requests through HTTP and the Go client.

func keysInOrder(prefix string, count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s%06d", prefix, i)
	}
	return keys
}

func setEach(keys []string, value []byte) []api.Command {
	commands := make([]api.Command, len(keys))
	for i, key := range keys {
		commands[i] = api.Command{Op: api.OpSet, Key: []byte(key), Value: value}
	}
	return commands
}

// oneCopy returns the configuration of two nodes that store each key once, which saves a test much work.
func oneCopy(memoryBudget int64) kvtest.Config {
	return kvtest.Config{
		Nodes:   2,
		Cluster: clusterkit.Config{PartitionCount: 2, ReplicationFactor: 1, MinInSync: 1},
		Options: func(_ *clusterkit.Options, o *kvstore.Options) { o.MemoryBudget = memoryBudget },
	}
}

func TestTheGoClientMakesLargeRequests(t *testing.T) {
	run(t, oneCopy(0), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		kv := w.ClientWith(client.Config{ShouldRetry: func(client.Retry) bool { return false }})
		keys := keysInOrder("many/", limits.Small.Batch.Commands+1)
		must(t, "update", kv.Update(ctx, func(tx *client.Tx) error {
			_, err := tx.MGet(keys...)
			for _, key := range keys {
				err = errors.Join(err, tx.Set(key, []byte(key)))
			}
			return err
		}))
		results, err := kv.MGet(ctx, keys...)
		if err != nil || !slices.EqualFunc(results, keys, func(r api.Result, key string) bool { return string(r.Value) == key }) {
			t.Errorf("mget has returned %d results: %v", len(results), err)
		}

		// Only the node can tell that these requests are large.
		_, err = kv.Command(ctx, "SETRANGE", "grown", fmt.Sprint(limits.Small.Value), "x")
		must(t, "setrange", err)
		appended, err := kv.Append(ctx, "grown", []byte("y"))
		if err != nil || len(appended) != limits.Small.Value+2 {
			t.Errorf("the value has %d bytes after one append: %v", len(appended), err)
		}
		results, err = kv.MGet(ctx, slices.Repeat([]string{"grown"}, 4)...)
		if err != nil || !bytes.Equal(results[3].Value, appended) {
			t.Errorf("mget of more than a small answer: %v", err)
		}
		for _, id := range w.IDs() {
			for line := range strings.Lines(w.Get(id, "/metrics")) {
				if strings.Contains(line, `"too_large"`) && !strings.HasSuffix(line, " 0\n") {
					t.Errorf("%s counts a refusal: %s", id, line)
				}
			}
		}
	})
}

func TestAnUpdateOfAHundredThousandKeysReachesReadersAndCaches(t *testing.T) {
	need.FullSpeed(t)
	run(t, oneCopy(0), func(t *testing.T, w *world) {
		ctx := t.Context()
		keys := keysInOrder("many/", 100_000)
		cache := rawredis.NewConn(t, testworld.Connect(t, w.Dial, kvtest.RedisAddr("node-1")))
		cached := []string{keys[0], keys[1], keys[len(keys)/2], keys[len(keys)-1]}
		cache.Do(rawredis.Steps("HELLO 3;CLIENT TRACKING ON;MGET " + strings.Join(cached, " ")))
		must(t, "update", w.kv.Update(ctx, func(tx *client.Tx) (err error) {
			for i := 0; i < len(keys) && err == nil; i++ {
				err = tx.Set(keys[i], []byte(keys[i]))
			}
			return err
		}))
		results, err := w.kv.MGet(ctx, keys...)
		if err != nil || !slices.EqualFunc(results, keys, func(r api.Result, key string) bool { return string(r.Value) == key }) {
			t.Errorf("mget has returned %d results: %v", len(results), err)
		}
		for len(cached) > 0 {
			invalidation := fmt.Sprint(cache.ReadPush())
			cached = slices.DeleteFunc(cached, func(key string) bool { return strings.Contains(invalidation, key) })
		}
	})
}

// follow collects the changes that a watch reports, until it has some number. It calls begin after the
// first event, and reads on when that has returned.
func (w *world) follow(c *client.Client, prefix string, count int, begin func()) (changes []client.Change) {
	ctx, cancel := context.WithTimeout(w.t.Context(), await.Timeout)
	defer cancel()
	for event, err := range c.Watch(ctx, prefix, "") {
		must(w.t, "watch", err)
		begin()
		begin = func() {}
		changes = append(changes, event.Changes...)
		if len(changes) >= count {
			break
		}
	}
	return changes
}

func TestAWatchReportsEachWriteOfALargeRequestOnce(t *testing.T) {
	need.FullSpeed(t)
	run(t, oneCopy(0), func(t *testing.T, w *world) {
		w.settle()
		keys := keysInOrder("job/", 6000)
		write := func() {
			_, err := w.kv.Batch(t.Context(), setEach(keys, []byte(job(0)))...)
			must(t, "batch", err)
			_, err = w.kv.Set(t.Context(), keys[0], nil)
			must(t, "set", err)
		}
		wantOnce := func(changes []client.Change) {
			t.Helper()
			var got []string
			for _, c := range changes {
				if len(c.Data) > 0 {
					got = append(got, c.Key)
				}
			}
			slices.Sort(got)
			if !slices.Equal(got, keys) {
				t.Errorf("the watch has reported %d writes of %d keys", len(got), len(slices.Compact(got)))
			}
		}
		var first string
		for event, err := range w.kv.Watch(t.Context(), "job/", "") {
			must(t, "watch", err)
			first = event.Cursor
			break
		}
		wantOnce(w.follow(w.kv, "job/", len(keys)+1, write))

		// Each event comes from another node, so most cursors lie within the request.
		var changes []client.Change
		events := 0
		for cursor := first; len(changes) <= len(keys); events++ {
			for event, err := range w.Client(w.IDs()[events%2]).Watch(t.Context(), "job/", cursor) {
				must(t, "watch", err)
				if len(event.Changes) > 0 {
					changes = append(changes, event.Changes...)
					cursor = event.Cursor
					break
				}
			}
		}
		wantOnce(changes)
		if events <= len(w.Map().Partitions)+1 {
			t.Errorf("%d events have not divided the request", events)
		}
	})
}

func TestScansWatchesAndElementsCarryTheLargestValue(t *testing.T) {
	need.FullSpeed(t)
	run(t, oneCopy(0), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		remote := w.Client(w.otherThan(w.WaitPrimary("{a}")))
		value := bytes.Repeat([]byte(`"`), api.MaxLargeValueBytes) // JSON doubles it
		var cursor string
		for event, err := range remote.Watch(ctx, "{a}", "") {
			must(t, "watch", err)
			if cursor == "" {
				cursor = event.Cursor
				_, err = w.kv.Set(ctx, "{a}large", value)
				must(t, "set", err)
			}
			if len(event.Changes) > 0 {
				if !bytes.Equal(event.Changes[0].Data, value) {
					t.Errorf("the feed has brought %d bytes", len(event.Changes[0].Data))
				}
				break
			}
		}
		for event, err := range remote.Watch(ctx, "{a}", cursor) {
			must(t, "watch", err)
			if len(event.Changes) > 0 {
				if !bytes.Equal(event.Changes[0].Data, value) {
					t.Errorf("the log has brought %d bytes", len(event.Changes[0].Data))
				}
				break
			}
		}

		_, err := w.kv.Set(ctx, "{a}first", nil) // so the large value is on the last page of a snapshot
		must(t, "set", err)
		for _, sorted := range []bool{false, true} {
			var sizes []int
			for item, err := range remote.Scan(ctx, "{a}", client.ScanOptions{Sorted: sorted}) {
				must(t, "scan", err)
				sizes = append(sizes, len(item.Data))
			}
			if !slices.Equal(sizes, []int{0, len(value)}) {
				t.Errorf("sorted %t: the values have %d bytes", sorted, sizes)
			}
		}

		must(t, "RPUSH", w.Redis("node-1").RPush(ctx, "{a}list", "first", largestValue("element"), "last").Err())
		var sizes []int
		for element, err := range remote.Elements(ctx, "{a}list") {
			must(t, "elements", err)
			sizes = append(sizes, len(element.Value))
		}
		if !slices.Equal(sizes, []int{5, api.MaxLargeValueBytes, 4}) {
			t.Errorf("the elements have %d bytes", sizes)
		}
	})
}

// The links between the nodes are so slow that the large request outlasts all usual timeouts.
func TestRequestsOutlastASlowLargeRequest(t *testing.T) {
	need.FullSpeed(t)
	uplink := rate.NewLimiter(rate.Inf, 64<<10)
	config := partitions(1)
	config.Nodes = 2
	config.Cluster.ReplicationFactor = 2
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) {
		control.Network = narrowNetwork{control.Network, uplink}
	}
	run(t, config, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		primary := w.WaitPrimary("job/")
		other := w.otherThan(primary)
		keys := keysInOrder("job/", 8000)
		uplink.SetLimit(600 << 10)

		var all sync.WaitGroup
		began := time.Now()
		all.Go(func() {
			_, err := w.ClientWith(client.Config{Endpoints: []string{kvtest.HTTPAddr(primary)}}).Batch(ctx, setEach(keys, []byte(job(0)))...)
			if err != nil || time.Since(began) < 12*time.Second {
				t.Errorf("the large request has ended after %v: %v", time.Since(began), err)
			}
		})
		await.True(t, "the locks", func() bool {
			quick, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			defer cancel()
			_, err := w.kv.Get(quick, keys[0])
			return !errors.Is(err, api.ErrNotFound)
		})

		kv := w.ClientWith(client.Config{Endpoints: []string{kvtest.HTTPAddr(other)}})
		for name, call := range map[string]func() error{
			"get":    func() error { _, err := kv.Get(ctx, keys[1]); return err },
			"append": func() error { _, err := kv.Append(ctx, keys[2], nil); return err },
			"command": func() error {
				_, err := kv.Command(ctx, "EVAL", "return redis.call('del', KEYS[1])", "1", keys[3])
				return err
			},
			"count": func() error { _, err := kv.Count(ctx, client.Range{Prefix: keys[4]}); return err },
		} {
			all.Go(func() {
				if err := call(); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		for _, request := range [][3]string{
			{http.MethodGet, kvwire.PathKV + keys[5]},
			{http.MethodGet, kvwire.PathScan + "?prefix=" + keys[5]},
			{http.MethodPost, kvwire.PathMGet, `{"keys":["` + keys[5] + `"]}`},
			{http.MethodPost, kvwire.PathCommands, `{"commands":[["GET","` + keys[5] + `"]]}`},
		} {
			all.Go(func() {
				if _, answer := w.Request(other, request[0], request[1], request[2]); !strings.Contains(answer, job(0)) {
					t.Errorf("%s: %.200s", request[1], answer)
				}
			})
		}
		all.Wait()
	})
}

func TestNodesWithLittleMemoryTakeLargeBodiesInTurn(t *testing.T) {
	need.FullSpeed(t)
	run(t, oneCopy(128<<20), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.settle()
		keys := keysInOrder("large/", 5)
		value := bytes.Repeat([]byte("v"), 4<<20)
		var writers sync.WaitGroup
		for _, key := range keys {
			writers.Go(func() {
				if status, answer := w.Request("node-1", http.MethodPut, kvwire.PathKV+key, string(value)); status != http.StatusNoContent {
					t.Errorf("PUT: %s", answer)
				}
			})
		}
		writers.Wait()

		_, errSet := w.kv.Set(ctx, "larger", slices.Repeat(value, 3))
		_, errGet := w.kv.MGet(ctx, keys...)
		for _, err := range []error{errSet, errGet} {
			if !errors.Is(err, api.ErrTooLarge) || !strings.Contains(err.Error(), "MEMORY_BUDGET") {
				t.Errorf("got %v, want a refusal that names the memory", err)
			}
		}
		// It reads the values in several requests, and validates them without their transfer.
		must(t, "view", w.kv.View(ctx, func(tx *client.Tx) error { _, err := tx.MGet(keys...); return err }))
	})
}
