package proposal

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// leader applies each command to its map after a delay.
type leader struct {
	Batcher
	m       *topology.Map
	batches []int
}

func newLeader(t *testing.T, delay time.Duration) *leader {
	l := &leader{m: statetest.Planned(t)}
	l.QueueTimeout = time.Second
	l.Go = func(f func()) bool { go f(); return true }
	l.Commit = func(ctx context.Context, c state.Batch) (result state.Result, _ error) {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return state.Result{}, ctx.Err()
		}
		l.batches = append(l.batches, len(c.Commands))
		l.m, result = state.Apply(c, l.m, statetest.Term)
		return result, nil
	}
	return l
}

// shrink proposes, for each partition in turn, that only its primary stays in sync.
func (l *leader) shrink(t *testing.T, partitions ...int) []error {
	before := l.m
	errs := make([]error, len(partitions))
	var callers sync.WaitGroup
	for i, index := range partitions {
		p := &before.Partitions[index]
		change := state.InSyncChange{Partition: index, Epoch: p.Epoch, Version: p.Version, InSync: []topology.Member{statetest.Member(t, p, p.Primary)}}
		callers.Go(func() {
			result, err := l.Propose(t.Context(), batchOf(t, state.ChangeInSync{InSyncChange: change}))
			errs[i] = errors.Join(err, result.OfCommand(0).Err())
		})
		synctest.Wait()
	}
	callers.Wait()
	return errs
}

func TestChangesShareAnEntryAndKeepTheirOwnResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 900*time.Millisecond)
		errs := l.shrink(t, 0, 0, 1, 1, 2)
		for i, want := range []error{nil, fault.ErrStale, nil, fault.ErrStale, nil} {
			if !errors.Is(errs[i], want) {
				t.Errorf("change %d: got %v, want %v", i, errs[i], want)
			}
		}
		if !slices.Equal(l.batches, []int{1, 4}) {
			t.Errorf("the entries have %v changes", l.batches)
		}
		for _, p := range l.m.Partitions[:3] {
			if len(p.InSync) != 1 {
				t.Errorf("%s has not changed", p.ID)
			}
		}
	})
}

func TestAChangeBehindAStalledEntryIsNeverProposed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, time.Minute)
		errs := l.shrink(t, 0, 1)
		<-time.After(time.Hour)
		if errs[0] != nil || !errors.Is(errs[1], fault.ErrNoLeader) || len(l.batches) != 1 {
			t.Errorf("got %v, and entries with %v changes", errs, l.batches)
		}
	})
}

func batchOf(t *testing.T, commands ...state.PartitionCommand) (b state.Batch) {
	for _, c := range commands {
		batched, err := state.NewBatched(c)
		if err != nil {
			t.Error(err)
		}
		b.Commands = append(b.Commands, batched)
	}
	return b
}

// A request on a dead connection must not block the later ones for longer than its own callers wait.
func TestABatchEndsWithItsLastCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if _, err := l.Propose(ctx, batchOf(t, state.Transfer{})); !errors.Is(err, fault.ErrUnknown) {
			t.Errorf("the first caller gets %v", err)
		}
		if errs := l.shrink(t, 0); errs[0] != nil || len(l.batches) != 1 {
			t.Errorf("the second caller gets %v, and the entries have %v commands", errs, l.batches)
		}
	})
}

func TestBatchesHaveALimitedSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, time.Millisecond)
		large := batchOf(t, state.Transfer{TransferRequest: state.TransferRequest{From: strings.Repeat("n", maxBatchBytes/4)}}, state.Transfer{})
		var callers sync.WaitGroup
		for range 7 {
			callers.Go(func() {
				if result, err := l.Propose(t.Context(), large); err != nil || len(result.Commands) != 2 {
					t.Errorf("got %d results, %v", len(result.Commands), err)
				}
			})
			synctest.Wait()
		}
		callers.Wait()
		if !slices.Equal(l.batches, []int{2, 8, 4}) {
			t.Errorf("the entries have %v commands", l.batches)
		}
	})
}

// All callers give up before a full batch has crossed the link, and then propose the same commands again.
func TestBatchesShrinkUntilTheyCrossASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 200
		bytesPerSecond, largest := 16<<10, 0
		b := &Batcher{QueueTimeout: time.Second, Go: func(f func()) bool { go f(); return true }}
		b.Commit = func(ctx context.Context, batch state.Batch) (state.Result, error) {
			largest = max(largest, len(batch.Commands))
			bytes := len(batch.Commands) * batch.Commands[0].Size()
			if err := sleep.For(ctx, time.Duration(bytes)*time.Second/time.Duration(bytesPerSecond)); err != nil {
				return state.Result{}, errors.Join(fault.ErrUnknown, err)
			}
			return state.Result{}, nil
		}
		command := batchOf(t, state.Transfer{TransferRequest: state.TransferRequest{From: strings.Repeat("n", 4<<10)}})
		proposeAll := func() {
			all, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			var callers sync.WaitGroup
			for range commands {
				callers.Go(func() {
					for all.Err() == nil {
						ctx, cancel := Bounded(t.Context())
						_, err := b.Propose(ctx, command)
						cancel()
						if err == nil {
							return
						}
					}
				})
			}
			callers.Wait()
			if all.Err() != nil {
				t.Fatal("the commands do not arrive")
			}
		}
		proposeAll()
		bytesPerSecond, largest = 1<<30, 0
		proposeAll()
		proposeAll()
		if largest < commands/2 {
			t.Errorf("on a fast link, a batch has at most %d commands", largest)
		}
	})
}
