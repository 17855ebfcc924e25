package e2e

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// written are the versions of acknowledged writes, by key and value.
type written struct {
	mu       sync.Mutex
	versions map[string]map[int]string
	unknown  int
}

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
	}
}

// TestWatchReportsEveryChangeOnce watches while clients write and nodes are killed, drained
// and restarted.
func TestWatchReportsEveryChangeOnce(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3, "REPLICATION_FACTOR=2")
	w := &written{versions: map[string]map[int]string{}}
	const keys = 16

	seen, finished := map[string][]client.Change{}, 0
	begun, ended := make(chan struct{}), make(chan error, 1)
	begin := sync.OnceFunc(func() { close(begun) })
	reader := clientOf(t, c, 0)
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
		w.versions[fmt.Sprintf("watched/%d", i)] = map[int]string{}
	}
	writing, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	for i := range keys {
		cl := clientOf(t, c, i%3)
		writers.Go(func() { w.write(t, writing, cl, fmt.Sprintf("watched/%d", i)) })
	}
	for i := range 3 {
		must(t, "kill", c.Kill9(ctx, i))
		must(t, "restart", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
	}
	ctl(t, ctx, c, "node", "drain", "node-1")
	ctl(t, ctx, c, "cluster", "wait", "--for", "healthy")
	ctl(t, ctx, c, "node", "undrain", "node-1")
	balanced(t, ctx, c)
	stop()
	writers.Wait()
	for key := range w.versions {
		must(t, "delete", reader.Delete(ctx, key)) // the end for the watch
	}
	must(t, "watch", <-ended)

	total := 0
	for key, acknowledged := range w.versions {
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
	t.Logf("%d acknowledged writes were reported once, and %d writes had an unknown outcome", total, w.unknown)
}
