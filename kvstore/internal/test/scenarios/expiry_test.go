package scenarios

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// watch begins a watch through a node, and calls report for its changes. stop ends it and waits for that.
func (w *world) watch(id, prefix string, report func(client.Change)) (stop func()) {
	kv := w.Client(id, w.otherThan(id))
	ctx, cancel := context.WithCancel(w.t.Context())
	begun := make(chan struct{})
	begin := sync.OnceFunc(func() { close(begun) })
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer begin()
		for event, err := range kv.Watch(ctx, prefix, "") {
			if err != nil && ctx.Err() == nil {
				w.t.Errorf("watch %s: %v", prefix, err)
			}
			begin()
			for _, change := range event.Changes {
				report(change)
			}
		}
	})
	<-begun
	return func() {
		cancel()
		watcher.Wait()
	}
}

// wantExpiries calls do with a new watch, and waits until that has reported the deletion of each key
// that do returns. No client reads the keys. Watches of other prefixes must report nothing.
func (w *world) wantExpiries(after string, do func() (keys []string)) {
	w.t.Helper()
	var deleted sync.Map
	stop := w.watch("node-1", "service/", func(change client.Change) {
		if change.Deleted {
			deleted.Store(change.Key, true)
		}
	})
	defer stop()
	for i, id := range slices.Repeat(w.IDs(), 2) {
		stop := w.watch(id, fmt.Sprintf("service/other/%d/", i), func(change client.Change) {
			w.t.Errorf("a watch of another prefix reports %s", change.Key)
		})
		defer stop()
	}
	keys := do()
	await.Within(w.t, 40*time.Second, "expiries after "+after, func() error {
		for _, key := range keys {
			if _, ok := deleted.Load(key); !ok {
				return fmt.Errorf("the watch has not reported %s", key)
			}
		}
		return nil
	})
}

// wantExpiriesDuring writes keys that expire one after the other within a second, and then calls change.
func (w *world) wantExpiriesDuring(name string, change func()) {
	w.t.Helper()
	w.wantExpiries(name, func() (keys []string) {
		for i := range time.Duration(32) {
			key := fmt.Sprintf("service/%s/%d", name, i)
			_, err := w.kv.SetWith(w.t.Context(), key, []byte("address"), client.SetOptions{TTL: (100 + 28*i) * time.Millisecond})
			must(w.t, "register", err)
			keys = append(keys, key)
		}
		change()
		return keys
	})
}

func TestWatchesHearOfExpiriesAfterAChangeOfTheTTL(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		const hour = 3_600_000
		w.wantExpiries("a change of the TTL", func() []string {
			for key, ttls := range map[string][2]int64{"service/shortened": {hour, 600}, "service/renewed": {100, hour}, "service/persistent": {100, 0}} {
				set := api.Command{Op: api.OpSet, Key: []byte(key), TTL: ttls[0]}
				expire := api.Command{Op: api.OpExpire, Key: []byte(key), TTL: ttls[1]}
				_, err := w.kv.Batch(t.Context(), set, expire)
				must(t, "set and change the TTL", err)
			}
			return []string{"service/shortened"}
		})
		for _, key := range []string{"service/renewed", "service/persistent"} {
			_, err := w.kv.Get(t.Context(), key)
			must(t, "get "+key, err)
		}
	})
}

// Each step changes in another way which node deletes a key.
func TestWatchesHearOfExpiries(t *testing.T) {
	t.Parallel()
	need.Time(t)
	var retainBytes int64
	config := partitions(4)
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.LogRetainBytes = retainBytes }
	run(t, config, func(_ *testing.T, w *world) {
		restartAll := func() {
			for _, id := range w.IDs() {
				w.Stop(id)
			}
			w.KillAndRestart(w.IDs()...)
			w.WaitReady()
		}
		w.wantExpiriesDuring("nothing", func() {})
		w.wantExpiriesDuring("a failover", func() { w.Kill("node-2") })
		w.wantExpiriesDuring("the return of a node", func() { w.Restart("node-2") })
		w.wantExpiriesDuring("a restart of all nodes", restartAll)
		retainBytes = 1
		restartAll() // so the next node copies snapshots
		w.wantExpiriesDuring("copies and hand-overs to a new node", func() {
			w.Add(newcomer)
			w.settle()
		})
	})
}
