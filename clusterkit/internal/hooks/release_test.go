package hooks

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// releaser is the runner of n2, in a cluster with one partition of one copy. That is on n1.
type releaser struct {
	*Runner
	t                       *testing.T
	machine                 state.Machine
	joined, lease, confirms atomic.Bool
	calls                   atomic.Int32
}

func newReleaser(t *testing.T, copyHook Hook, releaseHook func(context.Context) error) *releaser {
	r := &releaser{t: t}
	r.Runner = NewRunner("n2", "s2", func(*topology.Map) bool { return r.joined.Load() }, quiet)
	r.Cursor, _ = OpenCursor(t.TempDir(), "s2", quiet) // the directory is empty
	r.Fence, r.machine.Published = new(Fence), r.Observe
	r.Node = Node{Map: r.machine.Map, HoldsLease: r.lease.Load, HasLeft: func() bool { return false }, FenceChanged: func() {}, Confirmed: func() uint64 {
		if r.confirms.Load() {
			return r.machine.Map().Version
		}
		return 0
	}}
	r.MinMapVersion = r.Node.Confirmed
	r.Acknowledge = func(context.Context, int, topology.Member) {}
	if copyHook != nil {
		r.Add(copyHook)
	}
	r.AddRelease(func(ctx context.Context, _ string) error {
		if r.calls.Add(1); releaseHook == nil {
			return nil
		}
		return releaseHook(ctx)
	})
	r.Seal()
	t.Cleanup(func() {
		r.Stop()
		_ = r.Wait(context.Background()) // it fails only with its context
	})
	r.machine.Set(statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1), statetest.Register("n3", "s3", 1), planned("n1")))
	r.joined.Store(true)
	r.lease.Store(true)
	r.confirms.Store(true)
	return r
}

func planned(nodes ...string) state.Plan {
	return state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Nodes: nodes}}}
}

func (r *releaser) apply(commands ...state.Command) {
	for _, c := range commands {
		r.machine.Set(statetest.Apply(r.t, r.machine.Map(), c))
	}
	synctest.Wait()
}

// start shows the runner its first map.
func (r *releaser) start() { r.apply(state.SetMetadata{Key: "started"}) }

func (r *releaser) partition() *topology.Partition { return &r.machine.Map().Partitions[0] }

func (r *releaser) move(step state.Step) {
	step.Epoch, step.Version = r.partition().Epoch, r.partition().Version
	r.apply(state.Move{Term: statetest.Term, Steps: []state.Step{step}})
}

func (r *releaser) assign(node string) { r.move(state.Step{Learner: node}) }

func (r *releaser) cancel(node string) {
	r.move(state.Step{Release: statetest.Member(r.t, r.partition(), node)})
}

func (r *releaser) expect(wait time.Duration, calls int32, when string) {
	r.t.Helper()
	if after(r.t, wait); r.calls.Load() != calls {
		r.t.Fatalf("%s: %d calls of the release hook, want %d", when, r.calls.Load(), calls)
	}
}

func TestReleaseWaitsUntilTheDataAreDispensable(t *testing.T) {
	for name, tc := range map[string]struct{ hold, letGo func(*releaser) }{
		"an old map is replayed":  {func(r *releaser) { r.joined.Store(false) }, func(r *releaser) { r.joined.Store(true); r.apply(state.Pause{Paused: true}) }},
		"the node has no lease":   {func(r *releaser) { r.lease.Store(false) }, func(r *releaser) { r.lease.Store(true) }},
		"a node has an older map": {func(r *releaser) { r.confirms.Store(false) }, func(r *releaser) { r.confirms.Store(true) }},
		"a copy is planned here":  {func(r *releaser) { r.apply(planned("n2")) }, func(r *releaser) { r.apply(planned("n1")) }},
		"a move is under way":     {func(r *releaser) { r.assign("n2") }, func(r *releaser) { r.cancel("n2") }},
		"another node copies":     {func(r *releaser) { r.assign("n3") }, func(r *releaser) { r.cancel("n3") }},
		"copies are missing": {
			func(r *releaser) { r.apply(state.SetReplicationFactor{ReplicationFactor: 2}) },
			func(r *releaser) { r.apply(state.SetReplicationFactor{ReplicationFactor: 1}) },
		},
		"the complete copy is down": {
			func(r *releaser) { r.machine.Set(statetest.Lose(r.machine.Map(), r.t, "n1")) },
			func(r *releaser) { r.apply(statetest.Register("n1", "s1", 2)) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReleaser(t, nil, nil)
				tc.hold(r)
				r.start()
				r.expect(10*time.Second, 0, "while "+name)
				tc.letGo(r)
				r.expect(10*time.Second, 1, "afterwards")
			})
		})
	}
}

func TestReleaseWaitsForOlderRequestsAndIsRepeatedUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r *releaser
		r = newReleaser(t, nil, func(context.Context) error {
			switch r.calls.Load() {
			case 1:
				return errors.New("the disk is busy")
			case 2:
				panic("a bug")
			case 3:
				runtime.Goexit()
			}
			return nil
		})
		r.start()
		r.expect(state.RequestTime-time.Millisecond, 0, "while requests may run")
		r.expect(10*time.Second, 4, "after three failures")
		r.assign("n2")
		r.cancel("n2")
		r.expect(10*time.Second, 5, "after the partition has left again")
	})
}

func TestCopyOfAReturningPartitionBeginsASecondAfterItsRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var copies hookLog
		finish := make(chan struct{})
		r := newReleaser(t, copies.handle, func(ctx context.Context) error {
			<-ctx.Done()
			<-finish
			return ctx.Err()
		})
		r.start()
		r.expect(2*time.Second, 1, "at the start")
		r.assign("n2")
		after(t, 10*time.Second)
		close(finish)
		// The release may have deleted a write that the primary has not stored yet.
		after(t, state.RequestTime-time.Millisecond)
		copies.want(t, "before all writes have ended")
		r.expect(10*time.Second, 1, "while the node has a copy")
		copies.want(t, "afterwards", "partition-0: n2 from n1")
	})
}

func TestReleaseWaitsForTheGoroutinesOfACancelledCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		returns, ends := make(chan struct{}), make(chan struct{})
		r := newReleaser(t, func(context.Context, Change) error {
			go func() { <-ends }()
			<-returns
			return nil
		}, nil)
		r.assign("n2")
		after(t, 2*time.Second)
		r.cancel("n2")
		r.expect(3*time.Second, 0, "while the copy hook runs")
		close(returns)
		r.expect(2*time.Second, 0, "while its goroutine runs")
		close(ends)
		r.expect(10*time.Second, 1, "afterwards")
	})
}

func TestManagedCopyThatArrivesDuringItsReleaseIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		r := newReleaser(t, nil, func(context.Context) error { <-finish; return nil })
		r.Node.Rebuild = func(_ context.Context, p *topology.Partition, c topology.Member) error {
			_, err := statetest.ApplyTo(&r.machine, state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Epoch: p.Epoch, Member: c}})
			return err
		}
		r.start()
		r.expect(2*time.Second, 1, "at the start")
		r.assign("n2")
		p := r.partition()
		r.apply(state.ChangeInSync{Proposer: "n1", InSyncChange: state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: p.Members}})
		after(t, time.Second)
		if p := r.partition(); len(p.InSync) != 1 {
			t.Errorf("the copy is in sync while its data are deleted: %+v", p)
		}
		during := statetest.Member(t, r.partition(), "n2")
		close(finish)
		after(t, time.Second)
		if r.partition().IsMember(during) {
			t.Error("the primary can still count on what it has sent during the release")
		}
	})
}
