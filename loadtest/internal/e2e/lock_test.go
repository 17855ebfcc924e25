package e2e

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// TestLockUnderFaults lets clients add to a number without an atomic increment, which needs a
// lock, while nodes are killed.
func TestLockUnderFaults(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 2*time.Minute)
	c := startCluster(t, ctx, 3)
	const number = "{job}number"
	var (
		mu             sync.Mutex
		tokens         []uint64
		added, unknown int
	)
	working, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for i := range 8 {
		cl := clientOf(t, c, i%3)
		workers.Go(func() {
			for working.Err() == nil {
				lock, err := cl.Lock(working, "{job}", 2*time.Second)
				if err != nil {
					continue // the cluster was not available in time, or the test ends
				}
				mu.Lock()
				tokens = append(tokens, lock.Token)
				mu.Unlock()
				n := 0
				v, err := cl.Get(ctx, number)
				if err == nil {
					n, err = strconv.Atoi(string(v.Data))
				}
				if err == nil || errors.Is(err, api.ErrNotFound) {
					_, err = cl.Batch(ctx, lock.Check(), api.Command{Op: api.OpSet, Key: []byte(number), Value: []byte(strconv.Itoa(n + 1))})
				}
				mu.Lock()
				switch {
				case err == nil:
					added++
				case errors.Is(err, api.ErrOutcomeUnknown):
					unknown++
				case !errors.Is(err, api.ErrConditionFailed) && !errors.Is(err, api.ErrUnavailable):
					t.Error(err)
				}
				mu.Unlock()
				_ = lock.Unlock(ctx) // it may have expired
			}
		})
	}
	for i := range 3 {
		must(t, "kill", c.Kill9(ctx, i))
		must(t, "restart", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
	}
	until(t, ctx, "the clients work again", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return added >= 10
	})
	stop()
	workers.Wait()
	v, err := clientOf(t, c, 0).Get(ctx, number)
	must(t, "get", err)
	if n, _ := strconv.Atoi(string(v.Data)); n < added || n > added+unknown {
		t.Errorf("the number is %d after %d additions, and %d with an unknown outcome", n, added, unknown)
	}
	slices.Sort(tokens)
	if len(slices.Compact(slices.Clone(tokens))) != len(tokens) {
		t.Error("two holders had the same token")
	}
	t.Logf("%d additions by %d holders", added, len(tokens))
}

// A holder that was suspended finds that its writes are refused.
func TestOutdatedHolder(t *testing.T) {
	t.Parallel()
	ctx := within(t, time.Minute)
	c := startCluster(t, ctx, 1)
	cl := clientOf(t, c, 0)
	// This holder does not renew the lock.
	a := request(t, ctx, "POST", "http://"+c.Nodes()[0].HTTPAddr+api.PathLocks+"%7Bjob%7D?ttl=1s", nil)
	if a.status != 200 {
		t.Fatalf("%d %s", a.status, a.body)
	}
	old, err := cl.Get(ctx, api.LockKey("{job}"))
	must(t, "get", err)
	next, err := cl.Lock(ctx, "{job}", 10*time.Second)
	must(t, "lock", err)
	if before, _ := strconv.ParseUint(string(old.Data), 10, 64); next.Token <= before {
		t.Errorf("token %d follows %d", next.Token, before)
	}
	outdated := next.Check()
	outdated.Value = old.Data
	write := api.Command{Op: api.OpSet, Key: []byte("{job}state"), Value: []byte("late")}
	if _, err := cl.Batch(ctx, outdated, write); !errors.Is(err, api.ErrConditionFailed) {
		t.Errorf("the write of the old holder: %v", err)
	}
	if _, err := cl.Batch(ctx, next.Check(), write); err != nil {
		t.Errorf("the write of the new holder: %v", err)
	}
	must(t, "unlock", next.Unlock(ctx))
	if _, err := cl.Batch(ctx, next.Check(), write); !errors.Is(err, api.ErrConditionFailed) {
		t.Errorf("a write after the release: %v", err)
	}
}
