package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	watchedPrefix = "watched/"
	watchedKeys   = 3
	// reportedWithin covers the 25 seconds after which a client leaves a silent node.
	reportedWithin = 40 * time.Second
)

// watch follows some counters. It must see each of their values once, and in order.
type watch struct {
	story *story
	kv    *client.Client

	mu sync.Mutex
	// seen has the last value of each counter since the watch began, and is nil until it has.
	seen map[string]int64
	// ended is why the last watch has ended.
	ended error
}

func watchedKey(i int) string { return fmt.Sprint(watchedPrefix, i) }

func startWatch(c *campaign) {
	w := &watch{story: c.story, kv: c.newClient(requestWithin)}
	var following sync.WaitGroup
	c.t.Cleanup(following.Wait)
	following.Go(func() { w.follow(c.t.Context()) })
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		_, _ = w.kv.Increment(ctx, watchedKey(rng.IntN(watchedKeys)), 1) // the watch shows what was executed
	})
	c.finally(w.finish)
}

// follow watches until the context ends. It begins again only for the reasons that the manual names.
func (w *watch) follow(ctx context.Context) {
	for sleep.For(ctx, probePause) == nil {
		for event, err := range w.kv.Watch(ctx, watchedPrefix, "") {
			if err == nil {
				w.note(event.Changes)
			} else if ctx.Err() == nil {
				w.end(err)
			}
		}
	}
}

func (w *watch) note(changes []client.Change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen == nil {
		w.seen = map[string]int64{}
	}
	for _, change := range changes {
		value, _ := strconv.ParseInt(string(change.Data), 10, 64) // 0 follows no value
		if last, known := w.seen[change.Key]; known && value != last+1 {
			w.story.found(BrokenPromise, change.Key, "a watch reports %q after %d", change.Data, last)
		}
		w.seen[change.Key] = value
	}
}

func (w *watch) end(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen != nil && !errors.Is(err, api.ErrHistoryGone) {
		w.story.found(BrokenPromise, "a watch", "it has ended: %v", err)
	}
	w.seen = nil
	w.ended = err
}

// finish changes each counter once more, until the watch has caught up with it.
func (w *watch) finish(ctx context.Context) {
	for i := range watchedKeys {
		key := watchedKey(i)
		err := await.Poll(reportedWithin, func() error {
			value, err := w.kv.Increment(ctx, key, 1)
			if err != nil {
				return err
			}
			return await.Poll(time.Second, func() error { return w.hasSeen(key, value) })
		})
		if err != nil {
			w.story.found(check.Stale, key, "after %s: %v", reportedWithin, err)
		}
	}
}

func (w *watch) hasSeen(key string, value int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen[key] != value {
		return errors.Join(fmt.Errorf("it is %d, and the watch has reported %d", value, w.seen[key]), w.ended)
	}
	return nil
}
