package db_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
)

type changeFunc = func(clusterkit.Item, bool) (clusterkit.Item, error)

func appending(text string) changeFunc {
	return func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
		item.Value = append(item.Value, text...)
		return item, nil
	}
}

// withGroups runs a test in which "key" is "old". A write takes time, and so does the read on the primary.
// The updates that [world.queueUpdate] begins meanwhile thus form one group.
func withGroups(t *testing.T, s setup, test func(w *world, caller string)) {
	inWorld(t, s, func(w *world) {
		primary, second, _ := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.setDisks(diskFault{delay: 10 * time.Millisecond, readDelay: time.Millisecond})
		test(w, second)
	})
}

// queueUpdate begins an update of "key", and returns when that waits.
func (w *world) queueUpdate(ctx context.Context, nodeID string, change changeFunc) (result func() error) {
	result = background(func() error { return w.db(nodeID).Update(ctx, "key", change) })
	synctest.Wait()
	return result
}

func (w *world) countCommits(nodeID string, f func()) int {
	_, before := w.disk(nodeID).state()
	f()
	_, after := w.disk(nodeID).state()
	return after - before
}

func TestConcurrentUpdatesOfAKeyShareACommit(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		var updaters errgroup.Group
		commits := w.countCommits(caller, func() {
			for range 50 {
				updaters.Go(w.queueUpdate(w.t.Context(), caller, appendMark))
			}
			w.must(updaters.Wait())
		})
		if commits != 1 {
			w.t.Errorf("50 updates took %d commits", commits)
		}
		w.expect(caller, "key", "old"+strings.Repeat("|", 50))
	})
}

func TestCombinedUpdatesSeeDistinctVersionsThatNoWriteGets(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		var seen []clusterkit.Version
		var updaters errgroup.Group
		for range 20 {
			updaters.Go(w.queueUpdate(w.t.Context(), caller, func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
				seen = append(seen, item.Version)
				return item, nil
			}))
		}
		w.must(updaters.Wait())
		stored, _, err := w.db(caller).Read(w.t.Context(), "key")
		w.must(err)
		seen = append(seen, stored.Version)
		for i := range seen[1:] {
			if !seen[i+1].After(seen[i]) {
				w.t.Fatalf("the versions do not rise: %v", seen)
			}
		}
	})
}

func TestCombinedUpdatesThatFailChangeNothing(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		ctx := w.t.Context()
		scribble := func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
			clear(item.Value)
			return item, io.EOF
		}
		expectEOF := func(results ...func() error) {
			for _, result := range results {
				if err := result(); !errors.Is(err, io.EOF) {
					w.t.Errorf("got %v, want the error of the function", err)
				}
			}
		}
		commits := w.countCommits(caller, func() { expectEOF(w.queueUpdate(ctx, caller, scribble), w.queueUpdate(ctx, caller, scribble)) })
		if commits > 0 {
			w.t.Errorf("updates that have all failed took %d commits", commits)
		}

		first := w.queueUpdate(ctx, caller, appending("1"))
		failing := w.queueUpdate(ctx, caller, scribble)
		tooLarge := w.queueUpdate(ctx, caller, appending(strings.Repeat("x", 32<<20)))
		last := w.queueUpdate(ctx, caller, appending("2"))
		expectEOF(failing)
		w.fails(tooLarge(), clusterkit.ErrRefused, "split it")
		w.must(errors.Join(first(), last()))
		w.expect(caller, "key", "old12")
	})
}

func TestACombinedUpdateReturnsNoErrorForAValueThatWasNeverCommitted(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		first := w.queueUpdate(w.t.Context(), caller, func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
			w.setDisks(diskFault{full: true})
			return appendMark(item, found)
		})
		second := w.queueUpdate(w.t.Context(), caller, func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
			return item, errors.New(string(item.Value))
		})
		w.fails(first(), clusterkit.ErrUnknown, "no space left")
		if seen := second(); seen.Error() != w.get(caller, "key") {
			w.t.Errorf("the function has failed on %q, which the key never had", seen)
		}
	})
}

func TestCombinedUpdatesRunAgainAfterAConflict(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		primary, _, _ := w.roles()
		w.setDisks(diskFault{delay: 200 * time.Millisecond, readDelay: time.Millisecond})
		busy := background(func() error { return w.put(primary, "other", "") })
		synctest.Wait()
		queued := background(func() error { return w.put(primary, "key", "new") })
		synctest.Wait()
		first := w.queueUpdate(w.t.Context(), caller, appending("1"))
		second := w.queueUpdate(w.t.Context(), caller, appending("2"))
		w.must(errors.Join(busy(), queued(), first(), second()))
		w.expect(caller, "key", "new12")
	})
}

func TestACombinedUpdateThatBlocksOrPanicsDoesNotHoldUpItsGroup(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		ctx := w.t.Context()
		unblock := make(chan struct{})
		var calls atomic.Int32
		first := w.queueUpdate(ctx, caller, appending("1"))
		blocked := w.queueUpdate(ctx, caller, func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
			calls.Add(1)
			<-unblock
			return appending("b")(item, found)
		})
		second := w.queueUpdate(ctx, caller, appending("2"))
		panicked := background(func() (err error) {
			defer func() { err, _ = recover().(error) }()
			return w.db(caller).Update(ctx, "key", func(clusterkit.Item, bool) (clusterkit.Item, error) { panic(io.EOF) })
		})
		synctest.Wait()
		third := w.queueUpdate(ctx, caller, appending("3"))
		w.must(errors.Join(first(), second(), third()))
		w.expect(caller, "key", "old123")
		close(unblock)
		w.must(blocked())
		w.expect(caller, "key", "old123b")
		if err := panicked(); !errors.Is(err, io.EOF) || calls.Load() != 2 {
			w.t.Errorf("the caller has recovered %v, and the slow function was called %d times", err, calls.Load())
		}
	})
}

func TestACombinedUpdateCanCallTheDB(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		ctx := w.t.Context()
		var nested atomic.Bool
		first := w.queueUpdate(ctx, caller, appending("1"))
		second := w.queueUpdate(ctx, caller, func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
			if !nested.Swap(true) {
				if err := w.db(caller).Update(ctx, "key", appending("n")); err != nil {
					return item, err
				}
			}
			return appending("2")(item, found)
		})
		w.must(errors.Join(first(), second()))
		w.expect(caller, "key", "old1n2")
	})
}

func TestACancelledUpdateLeavesItsGroupIntact(t *testing.T) {
	withGroups(t, setup{}, func(w *world, caller string) {
		leading, cancelLeader := context.WithCancel(w.t.Context())
		defer cancelLeader()
		following, cancelMember := context.WithCancel(w.t.Context())
		defer cancelMember()
		leader := w.queueUpdate(leading, caller, appending("1"))
		member := w.queueUpdate(following, caller, func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
			cancelMember()
			cancelLeader()
			return appending("cancelled")(item, found)
		})
		last := w.queueUpdate(w.t.Context(), caller, appending("2"))
		w.fails(leader(), clusterkit.ErrUnknown, "canceled")
		w.fails(member(), clusterkit.ErrUnavailable, "canceled")
		w.must(last())
		w.expect(caller, "key", "old12")
	})
}

func TestCombinedUpdatesOfAPartitionThatRejectsWritesAreUnavailable(t *testing.T) {
	withGroups(t, setup{minInSync: 3}, func(w *world, caller string) {
		_, _, third := w.roles()
		w.Stop(third)
		w.expect(caller, "key", "old")
		ctx, cancel := context.WithTimeout(w.t.Context(), 500*time.Millisecond)
		defer cancel()
		first := w.queueUpdate(ctx, caller, appendMark)
		second := w.queueUpdate(ctx, caller, appendMark)
		w.fails(first(), clusterkit.ErrUnavailable, "needs 3 in-sync replicas")
		w.fails(second(), clusterkit.ErrUnavailable, "")
	})
}
