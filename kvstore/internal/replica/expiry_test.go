package replica_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// The primary deletes expired values that nobody reads. A watch shows the deletions.
func TestExpiredValuesAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 300
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		deleted, done := map[string]bool{}, errors.New("all are deleted")
		err := nodes["b"].Watcher.Watch(storetest.Context(t), watch.Subscription{}, func(e api.WatchEvent) error {
			if e.Number == 1 {
				b := api.Batch{}
				for i := range keys {
					b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "key%d", i), TTL: 200})
				}
				b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: []byte("lasting")})
				_, err := nodes["a"].Batches.Execute(storetest.Context(t), route.Client{}, b)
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
	})
}

// setWithTTL writes an empty value that expires, and waits until it is in the storage.
func setWithTTL(p *storetest.Node, key string, ttl time.Duration) {
	p.T.Helper()
	b := api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte(key), TTL: ttl.Milliseconds()}}}
	if _, err := p.Batches.Execute(storetest.Context(p.T), route.Client{}, b); err != nil {
		p.T.Fatal(err)
	}
	p.WaitApplied()
}

// No client reads the key, and no write of it is in the overlay of the node that deletes it.
func TestAStoredValueExpiresAfterARestartAndAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		b := nodes["b"]
		b.Set("lasting", "")
		setWithTTL(nodes["a"], "service", time.Second)
		b.WaitApplied()
		b.Kill()
		b.Start()
		c.Elect(t, "b")
		await.True(t, "the value is deleted", func() bool { return b.Stored(0) == 1 })
		b.Want("lasting", "")
	})
}
