package hooks

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// hookLog records the calls of a hook.
type hookLog struct {
	mu    sync.Mutex
	calls []string
}

// hook is a hook of the form with two nodes.
func (l *hookLog) hook(partition string, from, to *topology.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	source := "nobody"
	if from != nil {
		source = from.ID
	}
	l.calls = append(l.calls, fmt.Sprintf("%s: %s from %s", partition, to.ID, source))
}

// handle is a hook of the form that returns an error.
func (l *hookLog) handle(_ context.Context, c Change) error {
	l.hook(c.PartitionID, c.CopyFrom, &c.CopyTo)
	return nil
}

func (l *hookLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.calls)
}

func (l *hookLog) want(t *testing.T, when string, calls ...string) {
	t.Helper()
	if got := l.all(); !slices.Equal(got, calls) {
		t.Errorf("%s: called for %q, want %q", when, got, calls)
	}
}

var quiet = slog.New(slog.DiscardHandler)

// testRunner is a hook runner without the rest of the node.
type testRunner struct {
	*Runner
	// last is the last map that the runner has seen.
	last  *topology.Map
	mu    sync.Mutex
	acked []topology.Member
}

// newTestRunner returns the hook runner of a node. It keeps its cursor in dir.
func newTestRunner(t *testing.T, dir, node, store string, hooks ...Hook) *testRunner {
	t.Helper()
	r := &testRunner{Runner: NewRunner(node, store, func(*topology.Map) bool { return true }, quiet)}
	cursor, err := OpenCursor(dir, store, quiet)
	if err != nil {
		t.Fatal(err)
	}
	r.Cursor = cursor
	r.Acknowledge = func(_ context.Context, _ int, c topology.Member) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.acked = append(r.acked, c)
	}
	for _, hook := range hooks {
		r.Add(hook)
	}
	r.Seal()
	return r
}

// see passes the maps to the runner as the state machine does. After each map,
// it lets the hooks run.
func (r *testRunner) see(maps ...*topology.Map) {
	for _, m := range maps {
		r.Observe(r.last, m)
		r.last = m
		synctest.Wait()
	}
}

// after waits for d.
func after(t *testing.T, d time.Duration) {
	_ = sleep.For(t.Context(), d)
	synctest.Wait()
}

func (r *testRunner) acknowledged() []topology.Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.acked)
}

// close stops the runner like the end of a process.
func (r *testRunner) close(t *testing.T) {
	t.Helper()
	r.Stop()
	if err := errors.Join(r.Wait(t.Context()), r.Cursor.Flush()); err != nil {
		t.Error(err)
	}
}

// copyOn returns the copy on the node.
func copyOn(t *testing.T, m *topology.Map, partition int, node string) topology.Member {
	t.Helper()
	return statetest.Member(t, &m.Partitions[partition], node)
}

// restored returns the map after a round trip through a snapshot.
func restored(t *testing.T, m *topology.Map) *topology.Map {
	t.Helper()
	encoded, err := json.Marshal(map[string]any{"format": 1, "map": m})
	if err != nil {
		t.Fatal(err)
	}
	var machine state.Machine
	if err := machine.Restore(io.NopCloser(bytes.NewReader(encoded))); err != nil {
		t.Fatal(err)
	}
	return machine.Map()
}

// withoutLearner returns the map in which the copy on n2 is no longer wanted.
func withoutLearner(t *testing.T, learner *topology.Map) *topology.Map {
	t.Helper()
	planned := statetest.Apply(t, learner, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	return statetest.Apply(t, planned, state.Move{Term: statetest.Term, Steps: state.NextMoves(planned, state.Attendance{})})
}

func TestHooksFireOnceForEachCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		empty, alone, learner := statetest.WithLearner(t)
		done := statetest.Apply(t, learner, state.Acknowledge{Member: copyOn(t, learner, 0, "n2")})
		for _, node := range []struct {
			id, store string
			acks      int
		}{{"n1", "s1", 0}, {"n2", "s2", 1}} {
			var log hookLog
			r := newTestRunner(t, t.TempDir(), node.id, node.store, log.handle)
			r.see(empty, alone, learner, statetest.Apply(t, learner, statetest.Register("n3", "s3", 1)), done)
			log.want(t, "on "+node.id, "partition-0: n1 from nobody", "partition-0: n2 from n1")
			for partition, jobs := range r.jobs {
				t.Errorf("partition %d: %d jobs are kept, although everything is done", partition, len(jobs))
			}
			if got := r.acknowledged(); len(got) != node.acks {
				t.Errorf("%s acknowledged %v, want %d copies", node.id, got, node.acks)
			}
			r.close(t)
		}
	})
}

func TestHooksDoNotFireHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		empty, alone, learner := statetest.WithLearner(t)
		done := statetest.Apply(t, learner, state.Acknowledge{Member: copyOn(t, learner, 0, "n2")})
		restarted := func(m *topology.Map) bool { return m.Node("n1").Incarnation == 2 }

		var log hookLog
		r := newTestRunner(t, t.TempDir(), "n2", "s2", log.handle)
		r.joined = restarted
		back := statetest.Apply(t, done, statetest.Register("n1", "s1", 2))
		r.see(empty, alone, learner, done, back, restored(t, back))
		log.want(t, "when everything was acknowledged")
		r.close(t)

		r = newTestRunner(t, t.TempDir(), "n2", "s2", log.handle)
		r.joined = restarted
		r.see(empty, alone, learner, statetest.Apply(t, learner, statetest.Register("n1", "s1", 2)))
		log.want(t, "when a copy was not", "partition-0: n2 from n1")
		r.close(t)
	})
}

func TestHooksWaitForALiveSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		orphaned := statetest.Lose(learner, t, "n1")
		var log hookLog
		r := newTestRunner(t, t.TempDir(), "n2", "s2", log.handle)
		r.see(orphaned)
		log.want(t, "without a source")
		r.see(statetest.Apply(t, orphaned, statetest.Register("n1", "s1", 2)))
		log.want(t, "with the source back", "partition-0: n2 from n1")
		r.close(t)
	})
}

// TestFirstAssignmentsAreCompletedOverRestarts ends the process in the middle
// of the hooks of a first assignment. Only the hooks that were not completed
// are called again.
func TestFirstAssignmentsAreCompletedOverRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		empty := statetest.Apply(t, statetest.NewMap(2, 1), statetest.Register("n1", "s1", 1))
		assigned := statetest.Apply(t, empty, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}, {Partition: 1, Nodes: []string{"n1"}}}})
		var log hookLog
		r := newTestRunner(t, dir, "n1", "s1", log.handle, func(ctx context.Context, c Change) error {
			if c.Index == 1 {
				<-ctx.Done() // the process ends
			}
			return nil
		})
		r.see(empty, assigned)
		if got := log.all(); len(got) != 2 {
			t.Errorf("first assignments: %q", got)
		}
		r.close(t)

		restarted := statetest.Apply(t, assigned, statetest.Register("n1", "s1", 2))
		again := hookLog{}
		r = newTestRunner(t, dir, "n1", "s1", again.handle)
		r.see(restarted)
		again.want(t, "after a restart", "partition-1: n1 from nobody")
		r.close(t)

		third := hookLog{}
		r = newTestRunner(t, dir, "n1", "s1", third.handle)
		r.see(statetest.Apply(t, restarted, statetest.Register("n1", "s1", 3)))
		third.want(t, "after another")
		r.close(t)
	})
}

// TestASkippedFirstAssignmentFires restores a snapshot, so that the node never
// applies the entry that assigned the partition.
func TestASkippedFirstAssignmentFires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		empty, _, learner := statetest.WithLearner(t)
		var log hookLog
		r := newTestRunner(t, t.TempDir(), "n1", "s1", log.handle)
		r.see(empty, learner)
		log.want(t, "after the snapshot", "partition-0: n1 from nobody", "partition-0: n2 from n1")
		r.close(t)
	})
}

// TestARemovedFirstCopyIsCopied removes a copy of the first assignment from the
// in-sync set before its hook has completed. Then the data must be copied from
// another node, and the first assignment is over.
func TestARemovedFirstCopyIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		full := statetest.ThreeNodes(t)
		p := &full.Partitions[0]
		removed := statetest.Apply(t, full, state.ChangeInSync{InSyncChange: state.InSyncChange{Partition: 0, Epoch: p.Epoch, Version: p.Version, InSync: statetest.Without(p.InSync, copyOn(t, full, 0, "n2"))}})
		back := statetest.Apply(t, removed, state.Acknowledge{Member: copyOn(t, full, 0, "n2")})
		var log hookLog
		r := newTestRunner(t, dir, "n2", "s2", func(ctx context.Context, c Change) error {
			_ = log.handle(ctx, c)
			if c.CopyFrom == nil {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		r.see(full)
		log.want(t, "at first", "partition-0: n2 from nobody")
		r.see(removed)
		log.want(t, "after the removal", "partition-0: n2 from nobody", "partition-0: n2 from n1")
		r.see(back)
		r.close(t)
		r = newTestRunner(t, dir, "n2", "s2", log.handle)
		r.see(back)
		if got := log.all(); len(got) != 2 {
			t.Errorf("after a restart: %q", got)
		}
		r.close(t)
	})
}

func TestBadHooksHarmNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := statetest.Apply(t, statetest.NewMap(4, 2), statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1))
		for i := range m.Partitions {
			m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: i, Nodes: []string{"n1"}}}})
			m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: i, Nodes: []string{"n1", "n2"}}}})
		}
		m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
		release := make(chan struct{})
		var log hookLog
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(_ context.Context, c Change) error {
			switch c.Index {
			case 0:
				panic("bad hook")
			case 1:
				<-release
			case 2:
				runtime.Goexit()
			}
			return nil
		}, log.handle)
		r.see(m)
		if got := log.all(); len(got) != 4 {
			t.Errorf("the other hook was called for %q", got)
		}
		if got := r.acknowledged(); !slices.Equal(got, []topology.Member{copyOn(t, m, 3, "n2")}) {
			t.Errorf("acknowledged %v, want only partition 3", got)
		}
		for partition, want := range map[int]Phase{0: PhaseFailed, 1: PhaseRunning, 2: PhaseFailed, 3: PhaseReturned} {
			got, ok := r.Progress(partition, copyOn(t, m, partition, "n2"))
			if !ok || got.Phase != want || got.Attempt != 1 || (got.Err != nil) != (want == PhaseFailed) {
				t.Errorf("progress of partition %d: %+v, want it %s", partition, got, want)
			}
			waiting := map[Phase]string{PhaseFailed: "its hooks failed at attempt 1 and will be retried: hook ", PhaseReturned: "the application has not acknowledged it yet"}[want]
			progress, _ := r.Progress(partition, copyOn(t, m, partition, "n2"))
			if got := progress.Waiting; !strings.HasPrefix(got, waiting) || (got == "") != (waiting == "") || strings.Contains(got, "\n") {
				t.Errorf("partition %d waits: %q, want %q", partition, got, waiting)
			}
		}
		if got, ok := r.Progress(0, copyOn(t, m, 0, "n1")); ok {
			t.Errorf("progress of a copy that is made: %+v", got)
		}
		r.Stop()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := r.Wait(ended); !errors.Is(err, context.Canceled) {
			t.Errorf("a hook does not return, and the wait says %v", err)
		}
		close(release)
		r.close(t)
	})
}

// TestAHookThatFailedIsCalledAgain checks the delays between the calls, and
// that hooks that succeeded are not called again.
func TestAHookThatFailedIsCalledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		var log hookLog
		var delays []time.Duration
		last := time.Now()
		r := newTestRunner(t, t.TempDir(), "n2", "s2", log.handle, func(_ context.Context, c Change) error {
			delays, last = append(delays, time.Since(last)), time.Now()
			if c.Attempt != len(delays) {
				t.Errorf("attempt %d is call %d", c.Attempt, len(delays))
			}
			switch {
			case c.Attempt == 2:
				panic("not an error, but as bad")
			case c.Attempt <= 10:
				return errors.New("the source is busy")
			}
			return nil
		})
		r.see(learner)
		if len(r.acknowledged()) != 0 {
			t.Error("acknowledged although a hook has failed")
		}
		after(t, 90*time.Second)
		if got := r.acknowledged(); len(got) != 1 {
			t.Errorf("acknowledged %v after the hook has succeeded", got)
		}
		ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
		want := []time.Duration{0, ms(100), ms(200), ms(400), ms(800), ms(1600), ms(3200), ms(6400), ms(12800), ms(25600), ms(30000)}
		if !slices.Equal(delays, want) {
			t.Errorf("called after %v, want %v", delays, want)
		}
		log.want(t, "the other hook", "partition-0: n2 from n1")
		r.close(t)
	})
}

// TestARetryTakesTheNewestSource kills the primary while data is copied from
// it. The hook is called again immediately, with the new primary as the source.
func TestARetryTakesTheNewestSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := statetest.Apply(t, statetest.ThreeNodes(t), statetest.Register("n4", "s4", 1))
		planned := statetest.Apply(t, full, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2", "n3", "n4"}}}})
		learner := statetest.Apply(t, planned, state.Move{Term: statetest.Term, Steps: state.NextMoves(planned, state.Attendance{})})
		var changes []Change
		r := newTestRunner(t, t.TempDir(), "n4", "s4", func(_ context.Context, c Change) error {
			changes = append(changes, c)
			if len(changes) <= 5 {
				return errors.New("the source does not answer")
			}
			return nil
		})
		r.see(learner)
		after(t, 2*time.Second)
		if len(changes) != 5 {
			t.Fatalf("%d calls in two seconds, want 5", len(changes))
		}
		at := time.Now()
		orphaned := statetest.Apply(t, learner, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}, DropCopies: true})
		r.see(orphaned)
		if len(changes) != 6 || time.Since(at) != 0 {
			t.Fatalf("%d calls after the source has died, want one more at once", len(changes))
		}
		p, before := &orphaned.Partitions[0], &learner.Partitions[0]
		first, last := changes[0], changes[5]
		if first.CopyFrom.ID != "n1" || first.Epoch != before.Epoch || first.Version != before.Version || first.Reason != before.Reason {
			t.Errorf("first call: %+v, want it from n1 and as in %+v", first, before)
		}
		if last.CopyFrom.ID != p.Primary || last.Epoch != p.Epoch || last.Version != p.Version || last.Reason != first.Reason {
			t.Errorf("last call: %+v, want it from %s and as in %+v", last, p.Primary, p)
		}
		if first.Member != last.Member || last.CopyTo.ID != "n4" || last.PartitionID != "partition-0" || last.Attempt != 6 {
			t.Errorf("last call: %+v", last)
		}
		if got := r.acknowledged(); !slices.Equal(got, []topology.Member{last.Member}) {
			t.Errorf("acknowledged %v", got)
		}
		r.close(t)
	})
}

// TestARetryWaitsForALiveSource kills the only source. It returns after all the
// delays have passed.
func TestARetryWaitsForALiveSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		orphaned := statetest.Lose(learner, t, "n1")
		var log hookLog
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(ctx context.Context, c Change) error {
			_ = log.handle(ctx, c)
			return errors.New("the source is gone")
		})
		r.see(learner, orphaned)
		after(t, time.Hour)
		log.want(t, "without a source", "partition-0: n2 from n1")
		r.see(statetest.Apply(t, orphaned, statetest.Register("n1", "s1", 2)))
		log.want(t, "with the source back", "partition-0: n2 from n1", "partition-0: n2 from n1")
		r.close(t)
	})
}

func TestAHookIsNotCalledAgainForACopyThatNobodyWants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		calls := 0
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(context.Context, Change) error {
			calls++
			return errors.New("the disk is full")
		})
		r.see(learner, withoutLearner(t, learner))
		after(t, time.Hour)
		if calls != 1 || len(r.acknowledged()) != 0 {
			t.Errorf("%d calls and %v acknowledged for a copy that was released", calls, r.acknowledged())
		}
		r.close(t)
	})
}

// TestTheContextEndsWithTheCopy uses hooks that return nil because their
// context has ended. That does not complete the copy.
func TestTheContextEndsWithTheCopy(t *testing.T) {
	_, _, learner := statetest.WithLearner(t)
	for _, tt := range []struct {
		name string
		end  func(*testRunner)
	}{
		{"released", func(r *testRunner) { r.see(withoutLearner(t, learner)) }},
		{"assigned anew", func(r *testRunner) {
			gone := statetest.Apply(t, learner, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n2", Incarnation: 1}}, DropCopies: true})
			r.see(gone)
		}},
		{"stopped", func(r *testRunner) { r.Stop() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				running := false
				r := newTestRunner(t, t.TempDir(), "n2", "s2", func(ctx context.Context, _ Change) error {
					running = true
					<-ctx.Done()
					running = false
					return nil
				})
				r.see(learner)
				if !running {
					t.Fatal("the hook does not run")
				}
				tt.end(r)
				synctest.Wait()
				if running || len(r.acknowledged()) != 0 {
					t.Errorf("running: %t, acknowledged %v", running, r.acknowledged())
				}
				r.close(t)
			})
		})
	}
}

// TestTheContextOutlastsTheReturn tests an application that continues to copy
// after its hook has returned, and acknowledges the copy itself.
func TestTheContextOutlastsTheReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		done := statetest.Apply(t, learner, state.Acknowledge{Member: copyOn(t, learner, 0, "n2")})
		var ended atomic.Bool
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(ctx context.Context, _ Change) error {
			context.AfterFunc(ctx, func() { ended.Store(true) })
			return nil
		})
		r.Acknowledge = nil
		r.see(learner)
		after(t, time.Hour)
		if ended.Load() {
			t.Error("the context ended with the hook")
		}
		r.see(done)
		if !ended.Load() {
			t.Error("the context outlasts the acknowledgement")
		}
		r.close(t)
	})
}

// TestAHookMayAcknowledgeBeforeItReturns acknowledges the copy while its hook
// still runs. The hook is not interrupted, and not called again if it fails.
func TestAHookMayAcknowledgeBeforeItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		done := statetest.Apply(t, learner, state.Acknowledge{Member: copyOn(t, learner, 0, "n2")})
		var calls, interrupted atomic.Int64
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(ctx context.Context, _ Change) error {
			calls.Add(1)
			_ = sleep.For(ctx, time.Minute)
			if ctx.Err() != nil {
				interrupted.Add(1)
			}
			return errors.New("cannot clean up")
		})
		r.Acknowledge = nil
		r.see(learner, done)
		after(t, time.Hour)
		if calls.Load() != 1 || interrupted.Load() != 0 {
			t.Errorf("%d calls, %d interrupted, want 1 and 0", calls.Load(), interrupted.Load())
		}
		r.close(t)
	})
}

// TestChangesOfAPartitionComeInOrder removes a copy and assigns it again while
// its hook is still running.
func TestChangesOfAPartitionComeInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, learner := statetest.WithLearner(t)
		gone := withoutLearner(t, learner)
		planned := statetest.Apply(t, gone, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
		again := statetest.Apply(t, planned, state.Move{Term: statetest.Term, Steps: state.NextMoves(planned, state.Attendance{})})
		release := make(chan struct{})
		var members []topology.Member
		r := newTestRunner(t, t.TempDir(), "n2", "s2", func(_ context.Context, c Change) error {
			members = append(members, c.Member)
			<-release
			return nil
		})
		r.see(learner, gone, again)
		if got, _ := r.Progress(0, copyOn(t, again, 0, "n2")); len(members) != 1 || got.Phase != PhaseQueued {
			t.Errorf("%d hooks run, the later copy is %s", len(members), got.Phase)
		}
		close(release)
		synctest.Wait()
		want := []topology.Member{copyOn(t, learner, 0, "n2"), copyOn(t, again, 0, "n2")}
		if !slices.Equal(members, want) {
			t.Errorf("called for %v, want %v", members, want)
		}
		if got := r.acknowledged(); !slices.Equal(got, want[1:]) {
			t.Errorf("acknowledged %v, want the later copy alone", got)
		}
		r.close(t)
	})
}

// TestHooksSayThatAPartitionBeginsAnew checks the hooks on two nodes: one that
// stayed up and was copying, and one whose return proves that all data are
// lost.
func TestHooksSayThatAPartitionBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := statetest.Apply(t, statetest.NewMap(1, 2), statetest.Volatile(statetest.Register("n1", "s1", 1), "a"), statetest.Volatile(statetest.Register("n2", "s2", 1), "a"))
		alone := statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
		planned := statetest.Apply(t, alone, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
		learner := statetest.Apply(t, planned, state.Move{Term: statetest.Term, Steps: state.NextMoves(planned, state.Attendance{})})
		anew := statetest.Apply(t, learner, statetest.Volatile(statetest.Register("n1", "s1", 2), "b"))

		joined := func(m *topology.Map) bool { return m.Node("n1").Incarnation == 2 }
		for _, node := range []struct {
			id, run string
			joined  func(*topology.Map) bool
			made    []string
		}{
			{"n2", "a", func(*topology.Map) bool { return true }, []string{"partition-0: n2 from n1"}},
			{"n1", "b", joined, nil},
		} {
			var log hookLog
			r := newTestRunner(t, t.TempDir(), node.id, state.VolatilePrefix+node.id+"-"+node.run, log.handle)
			r.joined = node.joined
			r.see(learner, anew)
			log.want(t, "on "+node.id, append(node.made, "partition-0: n1 from nobody", "partition-0: n2 from nobody")...)
			if got := r.acknowledged(); len(got) != len(node.made) {
				t.Errorf("%s acknowledged %v", node.id, got)
			}
			r.close(t)
		}
	})
}
