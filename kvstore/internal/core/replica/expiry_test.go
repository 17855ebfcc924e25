package replica_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// The primary deletes expired values that nobody reads. A watch shows the deletions.
func TestExpiredValuesAreDeleted(t *testing.T) {
	const keys = 300
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	deleted, done := map[string]bool{}, errors.New("all are deleted")
	err := nodes["b"].Watcher.Watch(Context(t), watch.Subscription{}, func(e api.WatchEvent) error {
		if e.Number == 1 {
			b := api.Batch{}
			for i := range keys {
				b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "key%d", i), TTL: 200})
			}
			b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: []byte("lasting")})
			_, err := nodes["a"].Router.Execute(Context(t), keyed{}, b)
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
func (p *Node) setWithTTL(key string, ttl time.Duration) {
	p.T.Helper()
	b := api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte(key), TTL: ttl.Milliseconds()}}}
	if _, err := p.Router.Execute(Context(p.T), keyed{}, b); err != nil {
		p.T.Fatal(err)
	}
	p.WaitApplied()
}

// No client reads the key, and no write of it is in the overlay of the node that deletes it.
func TestAStoredValueExpiresAfterARestartAndAFailover(t *testing.T) {
	t.Parallel()
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	b := nodes["b"]
	b.Set("lasting", "")
	nodes["a"].setWithTTL("service", time.Second)
	b.WaitApplied()
	b.Kill()
	b.Start()
	c.Elect(t, "b")
	Eventually(t, "the value is deleted", func() bool { return b.Core.Replicas.Stored(0) == 1 })
	b.Want("lasting", "")
}
