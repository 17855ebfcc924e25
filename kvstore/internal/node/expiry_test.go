package node_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/node"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/watch"
)

// The primary deletes expired values that nobody reads. A watch shows the deletions.
func TestExpiredValuesAreDeleted(t *testing.T) {
	const keys = 300
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	deleted, done := map[string]bool{}, errors.New("all are deleted")
	err := nodes["b"].router.Watch(within(t), watch.Request{}, func(e api.WatchEvent) error {
		if e.Number == 1 {
			b := api.Batch{}
			for i := range keys {
				b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "key%d", i), TTL: 200})
			}
			b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: []byte("lasting")})
			_, err := nodes["a"].router.Execute(within(t), node.Request{}, b)
			return err
		}
		for _, change := range e.Changes {
			if change.Deleted {
				deleted[string(change.Key)] = true
			}
		}
		if len(deleted) == keys {
			return done
		}
		return nil
	})
	if !errors.Is(err, done) || deleted["lasting"] {
		t.Errorf("%v after %d deletions", err, len(deleted))
	}
}

// setWithTTL writes an empty value that expires, and waits until it is in the storage.
func (p *process) setWithTTL(key string, ttl time.Duration) {
	p.t.Helper()
	b := api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte(key), TTL: ttl.Milliseconds()}}}
	if _, err := p.router.Execute(within(p.t), node.Request{}, b); err != nil {
		p.t.Fatal(err)
	}
	p.waitApplied()
}

// A value that expires in a year is no reason to search its partition every minute.
func TestSearchOnlyWhenSomethingMayHaveExpired(t *testing.T) {
	a := newProcess(t, newControl(1, "a"), "a")
	a.expireEvery = time.Hour // only the test searches
	a.start()
	// searched checks that the node searches once, and then sees no reason to search again.
	searched := func(why string) {
		t.Helper()
		for _, want := range []bool{true, false} {
			if got := a.node.DeleteExpired(within(t), 0); got != want {
				t.Fatalf("%s: the node searches: %v, want %v", why, got, want)
			}
			a.waitApplied()
		}
	}
	a.setWithTTL("lasting", 365*24*time.Hour)
	searched("the node has started")
	a.node.Replaced(0)
	searched("a copy has replaced the data")
	a.kill()
	a.start()
	a.want("lasting", "")
	searched("the node has started again")

	a.setWithTTL("short", time.Millisecond)
	for ctx := within(t); a.node.Stored(0) != 1; a.waitApplied() {
		if !a.node.DeleteExpired(ctx, 0) || ctx.Err() != nil {
			t.Fatal("the node does not search until the expired value is deleted")
		}
	}
}
