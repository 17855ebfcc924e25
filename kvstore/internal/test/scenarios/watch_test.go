package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// written are the versions of acknowledged writes, by key and value.
type written struct {
	mu       sync.Mutex
	versions map[string]map[int]string
	unknown  int
}

// writerPause is the longest pause between two writes of a key.
const writerPause = 300 * time.Millisecond

// write stores rising numbers under a key until the context ends.
func (w *written) write(t *testing.T, ctx context.Context, c *client.Client, key string) {
	for i := 1; ctx.Err() == nil; i++ {
		version, err := c.Set(context.WithoutCancel(ctx), key, []byte(strconv.Itoa(i)))
		w.mu.Lock()
		switch {
		case err == nil:
			w.versions[key][i] = version
		case errors.Is(err, api.ErrOutcomeUnknown):
			w.unknown++
		case !errors.Is(err, api.ErrUnavailable):
			t.Error(err)
		}
		w.mu.Unlock()
		<-time.After(rand.N(writerPause))
	}
}

// TestWatchReportsEveryChangeOnce watches while clients write and nodes are killed, drained
// and restarted.
func TestWatchReportsEveryChangeOnce(t *testing.T) {
	config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 8, ReplicationFactor: 2}}
	run(t, config, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.delayAllLinks(10 * time.Millisecond)
		writes := &written{versions: map[string]map[int]string{}}
		const keys = 16

		seen, finished := map[string][]client.Change{}, 0
		begun, ended := make(chan struct{}), make(chan error, 1)
		begin := sync.OnceFunc(func() { close(begun) })
		reader := w.clientFrom(0)
		go func() {
			for event, err := range reader.Watch(ctx, "watched/", "") {
				if err != nil {
					ended <- err
					return
				}
				begin()
				for _, change := range event.Changes {
					seen[change.Key] = append(seen[change.Key], change)
					if change.Deleted {
						finished++
					}
				}
				if finished == keys {
					ended <- nil
					return
				}
			}
		}()
		select {
		case <-begun:
		case err := <-ended:
			t.Fatal(err)
		}

		for i := range keys {
			writes.versions[fmt.Sprintf("watched/%d", i)] = map[int]string{}
		}
		writing, stop := context.WithCancel(ctx)
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop()
		for i := range keys {
			cl := w.clientFrom(i)
			writers.Go(func() { writes.write(t, writing, cl, fmt.Sprintf("watched/%d", i)) })
		}
		for _, id := range w.IDs() {
			<-time.After(2 * writerPause)
			w.KillAndRestart(id)
			w.WaitHealthy()
		}
		for _, change := range []string{"drain", "undrain"} {
			if status, answer := w.Request("node-1", http.MethodPost, "/nodes/node-1/"+change, ""); status != http.StatusNoContent {
				t.Fatalf("%s: %d %s", change, status, answer)
			}
			w.Eventually("the plan after the "+change, func() bool { return len(w.Map().Moves()) > 0 })
			w.settle()
		}
		stop()
		writers.Wait()
		for key := range writes.versions {
			must(t, "delete", reader.Delete(ctx, key)) // the end for the watch
		}
		must(t, "watch", <-ended)

		total := 0
		for key, acknowledged := range writes.versions {
			versions := map[string]int{}
			before := 0
			for _, change := range seen[key][:len(seen[key])-1] {
				n, err := strconv.Atoi(string(change.Data))
				if err != nil || n <= before {
					t.Fatalf("%s: %q came after %d", key, change.Data, before)
				}
				before = n
				versions[change.Version]++
			}
			for value, version := range acknowledged {
				total++
				if versions[version] != 1 {
					t.Errorf("%s: version %s with value %d was reported %d times", key, version, value, versions[version])
				}
			}
		}
		t.Logf("%d acknowledged writes were reported once, and %d writes had an unknown outcome", total, writes.unknown)
	})
}
