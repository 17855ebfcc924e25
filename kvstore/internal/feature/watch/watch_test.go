package watch_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// follower is a watch that collects its changes until it sees a deletion.
type follower struct {
	// first is the cursor of the first event.
	first  string
	values map[string][]string
	done   chan error
}

// follow returns when the watch has begun. It then takes no events until gate is closed.
func follow(p *storetest.Node, ctx context.Context, wg *sync.WaitGroup, req watch.Subscription, gate <-chan struct{}) *follower {
	p.T.Helper()
	f, begun, finished := &follower{values: map[string][]string{}, done: make(chan error, 1)}, make(chan struct{}), errors.New("finished")
	wg.Go(func() {
		deleted := 0
		err := p.Watcher.Watch(ctx, req, func(e api.WatchEvent) error {
			if f.first == "" {
				f.first = e.Cursor
				close(begun)
				<-gate
			}
			for _, c := range e.Changes {
				if c.Deleted {
					deleted++
				} else {
					f.values[string(c.Key)] = append(f.values[string(c.Key)], strings.TrimSpace(string(c.Value)))
				}
			}
			if deleted == followedKeys {
				return finished
			}
			return nil
		})
		if errors.Is(err, finished) {
			err = nil
		}
		f.done <- err
	})
	select {
	case <-begun:
	case err := <-f.done:
		p.T.Fatal(err)
	}
	return f
}

const followedKeys = 4

// Watches share feeds while others begin, fall behind, and continue from old cursors.
// The primaries change meanwhile.
func TestWatchesThatShareFeedsReportEveryChangeOnce(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		const rounds = 12
		c, nodes := storetest.NewControl(t, 4, "a", "b", "c"), []*storetest.Node{}
		for _, id := range []string{"a", "b", "c"} {
			p := storetest.NewNode(t, c, id)
			p.Start()
			nodes = append(nodes, p)
		}
		var wg sync.WaitGroup
		defer wg.Wait()
		ctx, cancel := context.WithCancel(storetest.Context(t))
		defer cancel()
		open, slow := make(chan struct{}), make(chan struct{})
		close(open)
		wake := sync.OnceFunc(func() { close(slow) })
		defer wake()

		all := watch.Subscription{Prefix: []byte("app/")}
		sleeper := follow(nodes[0], ctx, &wg, all, slow)
		began := map[*follower]int{sleeper: 0}
		for round := range rounds {
			p := nodes[round%3]
			follow(p, ctx, &wg, watch.Subscription{Prefix: fmt.Appendf(nil, "other/%d", round)}, open)
			began[follow(p, ctx, &wg, watch.Subscription{Prefix: []byte("app/key"[:1+round%7])}, open)] = round
			began[follow(p, ctx, &wg, watch.Subscription{Prefix: all.Prefix, Cursor: sleeper.first}, open)] = 0
			if round%4 == 3 {
				c.Elect(t, nodes[round/4].ID)
			}
			for key := range followedKeys {
				value := strconv.Itoa(round) + strings.Repeat(" ", round%6/5*(300<<10)) // more than a queue holds
				id := &api.RequestID{Client: "writer", Seq: uint64(1 + round*followedKeys + key)}
				b := api.Batch{ID: id, Commands: []api.Command{{Op: api.OpSet, Key: fmt.Appendf(nil, "app/key%d", key), Value: []byte(value)}}}
				if _, err := nodes[0].Repeat(b, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
					t.Fatal(err)
				}
			}
		}
		for key := range followedKeys {
			nodes[0].Delete(fmt.Sprintf("app/key%d", key))
		}
		wake()
		for f, first := range began {
			var want []string
			for round := first; round < rounds; round++ {
				want = append(want, strconv.Itoa(round))
			}
			if err := <-f.done; err != nil || len(f.values) != followedKeys {
				t.Fatalf("a watch since round %d has %d keys: %v", first, len(f.values), err)
			}
			for key, got := range f.values {
				if !slices.Equal(got, want) {
					t.Errorf("%s: %q, want %q", key, got, want)
				}
			}
		}
	})
}

func TestPanicInAGoroutineOfARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")["a"]
		a.Set("k", "v")
		err := a.Watcher.Watch(storetest.Context(t), watch.Subscription{}, func(e api.WatchEvent) error {
			if e.Number > 1 {
				panic("bug")
			}
			a.Set("k", "watched")
			return nil
		})
		if !errors.Is(err, api.ErrOutcomeUnknown) {
			t.Errorf("watch: %v", err)
		}
		a.Set("k", "after")
	})
}
