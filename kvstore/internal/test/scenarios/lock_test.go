package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// delayAllLinks makes each message take time. That paces the clients, and a fault finds requests under way.
func (w *world) delayAllLinks(delay time.Duration) {
	hosts := append(w.IDs(), clustertest.Outside)
	for _, from := range hosts {
		for _, to := range hosts {
			if from != to {
				w.SetDelay(from, to, delay)
			}
		}
	}
}

// clientFrom returns a new client that knows all nodes, and starts with the i-th, counted in a circle.
func (w *world) clientFrom(i int) *client.Client {
	ids := w.IDs()
	i %= len(ids)
	return w.Client(slices.Concat(ids[i:], ids[:i])...)
}

// TestLockUnderFaults lets clients add to a number without an atomic increment, which needs a
// lock, while nodes are killed.
func TestLockUnderFaults(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx := t.Context()
		w.delayAllLinks(5 * time.Millisecond)
		const number = "{job}number"
		var (
			mu             sync.Mutex
			tokens         []uint64
			added, unknown int
		)
		working, stop := context.WithCancel(ctx)
		var workers sync.WaitGroup
		defer workers.Wait()
		defer stop()
		for i := range 8 {
			cl := w.clientFrom(i)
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
		awaitAdditions := func() {
			count := func() int {
				mu.Lock()
				defer mu.Unlock()
				return added
			}
			goal := count() + 10
			await.True(t, "the clients to work", func() bool { return count() >= goal })
		}
		for _, id := range w.IDs() {
			awaitAdditions()
			w.KillAndRestart(id)
			w.WaitHealthy()
		}
		awaitAdditions()
		stop()
		workers.Wait()
		v, err := w.kv.Get(ctx, number)
		must(t, "get", err)
		if n, _ := strconv.Atoi(string(v.Data)); n < added || n > added+unknown {
			t.Errorf("the number is %d after %d additions, and %d with an unknown outcome", n, added, unknown)
		}
		slices.Sort(tokens)
		if len(slices.Compact(slices.Clone(tokens))) != len(tokens) {
			t.Error("two holders had the same token")
		}
		t.Logf("%d additions by %d holders", added, len(tokens))
	})
}

// A holder that was suspended finds that its writes are refused.
func TestOutdatedHolder(t *testing.T) {
	run(t, kvtest.Config{Nodes: 1}, func(t *testing.T, w *world) {
		ctx := t.Context()
		cl := w.kv
		// This holder does not renew the lock.
		a := w.exchange("node-1", "POST", kvwire.PathLocks+"%7Bjob%7D?ttl=1s", nil)
		if a.status != 200 {
			t.Fatalf("%d %s", a.status, a.body)
		}
		old, err := cl.Get(ctx, kvwire.LockKey("{job}"))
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
	})
}

// The lock has a time to live of an hour, so a grant that goes astray ends the test.
func TestLockQueueOutlastsItsPrimary(t *testing.T) {
	for name, end := range map[string]func(*world, string){"killed": (*world).Kill, "stopped": (*world).Stop} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(3), func(t *testing.T, w *world) {
				q := newLockQueue(w)
				primary := w.WaitPrimary(kvwire.LockKey(queuedLock))
				survivors := slices.DeleteFunc(w.IDs(), func(id string) bool { return id == primary })
				for i := range 3 {
					q.addClient(w.clientFrom(i))
					q.addRequest(survivors[i%2])
				}
				end(w, primary)
				q.awaitWaiters()
				q.expectOrder()
				w.Restart(primary)
				w.WaitHealthy()
			})
		})
	}
}

const queuedLock = "job"

// lockQueue is a lock that the test holds, and its waiters. Their tokens show the order of their turns.
type lockQueue struct {
	*world
	// ctx ends long before a lock expires.
	ctx    context.Context
	holder *client.Lock
	tokens []chan uint64
}

func newLockQueue(w *world) *lockQueue {
	ctx, cancel := context.WithTimeout(w.t.Context(), await.Timeout)
	w.t.Cleanup(cancel)
	holder, err := w.kv.Lock(ctx, queuedLock, time.Hour)
	must(w.t, "lock", err)
	return &lockQueue{world: w, ctx: ctx, holder: holder}
}

// ask sends one HTTP request about the lock, as curl would.
func (q *lockQueue) ask(id, method, query string) (held api.Lock, err error) {
	url := "http://" + kvtest.HTTPAddr(id) + kvwire.PathLocks + queuedLock + query
	req, err := http.NewRequestWithContext(q.ctx, method, url, http.NoBody)
	if err != nil {
		return held, err
	}
	resp, err := q.HTTPClient().Do(req)
	if err != nil {
		return held, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		err = json.NewDecoder(resp.Body).Decode(&held)
	case http.StatusNoContent:
	default:
		err = fmt.Errorf("%s %s: %s", method, url, resp.Status)
	}
	return held, err
}

func (q *lockQueue) awaitWaiters() {
	q.t.Helper()
	await.True(q.t, fmt.Sprint(len(q.tokens), " waiters"), func() bool {
		held, err := q.ask(q.Nodes()[0].GetMyNodeID(), http.MethodGet, "")
		return err == nil && held.Token != 0 && held.Waiters == len(q.tokens)
	})
}

// add starts a waiter that returns its token, and returns when it is in the queue.
func (q *lockQueue) add(wait func() (uint64, error)) {
	q.t.Helper()
	token := make(chan uint64, 1)
	q.tokens = append(q.tokens, token)
	go func() {
		got, err := wait()
		if err != nil {
			q.t.Errorf("a waiter: %v", err)
		}
		token <- got
	}()
	q.awaitWaiters()
	// The primary counts a waiter before the response with its ticket has arrived. A waiter without
	// a ticket cannot keep its position through a failover.
	synctest.Wait()
}

func (q *lockQueue) addClient(kv *client.Client) {
	q.t.Helper()
	q.add(func() (uint64, error) {
		lock, err := kv.Lock(q.ctx, queuedLock, time.Hour)
		if err != nil {
			return 0, err
		}
		return lock.Token, lock.Unlock(q.ctx)
	})
}

// addRequest adds a waiter that sends one request, and never repeats it.
func (q *lockQueue) addRequest(id string) {
	q.t.Helper()
	q.add(func() (uint64, error) {
		held, err := q.ask(id, http.MethodPost, "?ttl=1h&wait=1h")
		if err != nil {
			return 0, err
		}
		_, err = q.ask(id, http.MethodDelete, fmt.Sprint("?token=", held.Token))
		return held.Token, err
	})
}

// expectOrder releases the lock and at once asks for it again. All waiters must come first, in order.
func (q *lockQueue) expectOrder() {
	q.t.Helper()
	cl := q.Client()
	must(q.t, "unlock", q.holder.Unlock(q.ctx))
	again, err := cl.TryLock(q.ctx, queuedLock, time.Hour)
	if errors.Is(err, api.ErrConditionFailed) {
		again, err = cl.Lock(q.ctx, queuedLock, time.Hour)
	}
	must(q.t, "lock again", err)
	must(q.t, "unlock", again.Unlock(q.ctx))
	tokens := []uint64{q.holder.Token}
	for _, token := range q.tokens {
		tokens = append(tokens, <-token)
	}
	tokens = append(tokens, again.Token)
	if !slices.IsSorted(tokens) {
		q.t.Errorf("the tokens in the order of arrival are %v", tokens)
	}
}

func TestFreeLockTakesOneTripToThePrimaryAndOneCommit(t *testing.T) {
	run(t, partitions(3), func(t *testing.T, w *world) {
		ctx := t.Context()
		primary := w.WaitPrimary(kvwire.LockKey("job"))
		for _, id := range w.IDs() {
			kv := w.Client(id)
			var held *client.Lock
			withClient := func(acquire func(context.Context, string, time.Duration) (*client.Lock, error)) func() {
				return func() {
					var err error
					held, err = acquire(ctx, "job", time.Minute)
					must(t, "lock", err)
				}
			}
			withRequest := func(query string) func() {
				return func() {
					if status, answer := w.Request(id, http.MethodPost, kvwire.PathLocks+"job"+query, ""); status != http.StatusOK {
						t.Fatalf("%d %s", status, answer)
					}
				}
			}
			release := func() {
				if held != nil {
					must(t, "unlock", held.Unlock(ctx))
					held = nil
				}
				w.Request(id, http.MethodDelete, kvwire.PathKV+kvwire.LockKey("job"), "")
			}

			want := 2
			if id == primary {
				want = 1
			}
			for way, acquire := range map[string]func(){
				"TryLock":        withClient(kv.TryLock),
				"Lock":           withClient(kv.Lock),
				"POST":           withRequest(""),
				"POST with wait": withRequest("?wait=1m"),
			} {
				acquire() // it opens the connections
				release()
				if got := w.RoundTrips(acquire); got != want {
					t.Errorf("%s through %s, with the primary %s: %d round trips, want %d", way, id, primary, got, want)
				}
				release()
			}
		}
	})
}
