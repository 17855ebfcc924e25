package boltstorage

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

// stall begins a commit that lasts until release is called. It needs a synctest bubble.
func stall(t *testing.T, s *Store) (release func()) {
	released := make(chan struct{})
	result := start(func() error {
		return s.commits.commit(t.Context(), 0, func(*bbolt.Tx) error {
			<-released
			return nil
		})
	})
	return func() {
		close(released)
		must(t, <-result)
	}
}

// start runs a call in the background, until it blocks.
func start(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	synctest.Wait()
	return result
}

func startStore(ctx context.Context, s *Store, stored clusterkit.Item) <-chan error {
	return start(func() error { return s.store(ctx, partition, []clusterkit.Item{stored}) })
}

func TestWritesThatArriveDuringACommitShareTheNext(t *testing.T) {
	for valueBytes, wantCommits := range map[int]int{100: 1, groupBytes / 4: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, newPath(t), KeepTombstones)
			before, _ := usage(t, s)
			release := stall(t, s)
			var results []<-chan error
			for i := range 8 {
				results = append(results, startStore(t.Context(), s, item(fmt.Sprint(i), string(make([]byte, valueBytes)), 1)))
			}
			release()
			for _, result := range results {
				must(t, <-result)
			}
			after, _ := usage(t, s)
			if commits := after - before - 1; commits != wantCommits || count(t, s, partition) != 8 {
				t.Errorf("8 writes of %d bytes took %d commits, want %d", valueBytes, commits, wantCommits)
			}
		})
	}
}

func TestABadWriteFailsNoOtherOfItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, newPath(t), KeepTombstones)
		release := stall(t, s)
		results := map[string]<-chan error{}
		for _, key := range []string{"a", "b", "", "c", "d"} {
			results[key] = startStore(t.Context(), s, item(key, "value", 1))
		}
		release()
		for key, result := range results {
			if err := <-result; (err != nil) != (key == "") {
				t.Errorf("the write of %q returns %v", key, err)
			}
		}
		if stored := count(t, s, partition); stored != 4 {
			t.Errorf("%d items are stored, want 4", stored)
		}
	})
}

func TestAQueuedWriteEndsWithItsContextAndNeverCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, newPath(t), KeepTombstones)
		release := stall(t, s)
		ctx, cancel := context.WithCancel(t.Context())
		canceled := startStore(ctx, s, item("canceled", "", 1))
		other := startStore(t.Context(), s, item("other", "", 1))
		cancel()
		if err := <-canceled; !errors.Is(err, context.Canceled) {
			t.Errorf("the write returns %v", err)
		}
		release()
		must(t, <-other)
		if stored := count(t, s, partition); stored != 1 {
			t.Errorf("%d items are stored, want 1", stored)
		}
	})
}

func TestAWriteInFlightReportsItsOutcomeDespiteItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, newPath(t), KeepTombstones)
		release := stall(t, s)
		slow := make(chan struct{})
		leader := start(func() error {
			return s.commits.commit(t.Context(), 0, func(*bbolt.Tx) error {
				<-slow
				return nil
			})
		})
		ctx, cancel := context.WithCancel(t.Context())
		follower := startStore(ctx, s, item("key", "", 1))
		release()
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(slow)
		must(t, <-leader)
		must(t, <-follower)
	})
}
