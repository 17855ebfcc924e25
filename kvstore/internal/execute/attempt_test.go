package execute_test

import (
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

var (
	get       = api.Command{Op: api.OpGet}
	increment = api.Command{Op: api.OpIncrement, Delta: 1}
)

func TestWriteIsNotAnsweredBeforeItsCommit(t *testing.T) {
	n := newNode(t)
	write := n.begin(increment)
	if len(n.log) != 1 {
		t.Fatalf("the log has %d entries after the begin, want 1", len(n.log))
	}
	if n.finish(n.begin(get)).Found {
		t.Error("a read sees a write that is not committed")
	}

	n.onSleep = n.commit
	n.finish(write)
	if n.committed != 1 {
		t.Error("the write was answered without waiting for its commit")
	}
	if !n.finish(n.begin(get)).Found {
		t.Error("a read misses a write that was answered")
	}
}

func TestWritesOfOneKeyShareACommit(t *testing.T) {
	n := newNode(t)
	first := n.begin(increment)
	second := n.begin(increment)
	n.commit()
	if got := n.finish(first).Number; got != 1 {
		t.Errorf("the first increment returns %d", got)
	}
	if got := n.finish(second).Number; got != 2 {
		t.Errorf("the second increment returns %d", got)
	}
}

func TestWriteThatTimesOutHasAnUnknownOutcome(t *testing.T) {
	n := newNode(t)
	if _, err := n.begin(increment).Finish(); !errors.Is(err, api.ErrOutcomeUnknown) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

func TestOnlyAReadWithoutALeaseIsConfirmed(t *testing.T) {
	n := newNode(t)
	n.finish(n.begin(get))
	if n.confirmations != 0 {
		t.Fatal("a read with a lease asks the replicas")
	}

	n.leased = false
	n.onSleep = n.commit
	n.finish(n.begin(increment))
	if n.confirmations != 0 {
		t.Fatal("a committed write asks the replicas")
	}

	n.finish(n.begin(get))
	if n.confirmations != 1 {
		t.Fatalf("a read without a lease asks the replicas %d times, want once", n.confirmations)
	}

	n.confirmErr = execute.ErrNotServing
	if _, err := n.begin(get).Finish(); !errors.Is(err, execute.ErrNotServing) {
		t.Errorf("a read that the replicas do not confirm returns %v", err)
	}
}

func TestLostRoleLeavesAWriteUnknownAndAReadNotExecuted(t *testing.T) {
	n := newNode(t)
	write := n.begin(increment)
	// The pending write makes this condition fail. So the request only reads, and depends on the write.
	read := n.begin(api.Command{Op: api.OpSet, Value: []byte("v"), If: api.IfAbsent})
	n.depose()

	if _, err := write.Finish(); !errors.Is(err, api.ErrOutcomeUnknown) {
		t.Errorf("the write returns %v, want an unknown outcome", err)
	}
	if _, err := read.Finish(); !errors.Is(err, execute.ErrNotServing) {
		t.Errorf("the read returns %v, want ErrNotServing", err)
	}
	if err := n.attempt(increment).Begin(); !errors.Is(err, execute.ErrNotServing) {
		t.Errorf("a later write returns %v, want ErrNotServing", err)
	}
}

func TestWriteIsNotAppendedInALaterEpoch(t *testing.T) {
	n := newNode(t)
	n.onItem = func() { n.epoch = 3 }
	if err := n.attempt(increment).Begin(); !errors.Is(err, execute.ErrNotServing) {
		t.Errorf("got %v, want ErrNotServing", err)
	}
	if len(n.log) != 0 {
		t.Error("the write is in the log")
	}
}

func TestRequestWaitsWhileAnotherEvaluatesItsKey(t *testing.T) {
	n := newNode(t)
	var err error
	n.onItem = func() {
		n.onItem = nil
		err = n.attempt(increment).Begin()
	}
	n.begin(increment)
	if !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("the second request returns %v, want a timeout", err)
	}
}

func TestRequestLearnsThatALargeOneEvaluatesItsKey(t *testing.T) {
	n := newNode(t)
	var err error
	n.onItem = func() {
		n.onItem = nil
		err = n.attempt(increment).Begin()
		panic("the step is not complete, and must not go on")
	}
	large := n.attempt(get)
	large.Step = &txn.Step{Kind: txn.Read, Large: true}
	beginPanics(t, large)
	if !txn.IsBehindLarge(err) {
		t.Errorf("the small request returns %v", err)
	}
}

func TestPanicInTheEvaluationFreesTheLatchesAndSparesTheLog(t *testing.T) {
	n := newNode(t)
	n.onItem = func() { panic("in a command") }
	beginPanics(t, n.attempt(increment))
	if n.failure != nil {
		t.Errorf("the log has failed: %v", n.failure)
	}

	n.onItem = nil
	n.begin(increment) // it would time out if the key were still latched
}

func TestPanicInTheAppendFailsTheLog(t *testing.T) {
	n := newNode(t)
	n.onAppend = func() { panic("in the protocol") }
	beginPanics(t, n.attempt(increment))
	if n.failure == nil {
		t.Error("the node goes on with a log that may be half changed")
	}
	if n.locked {
		t.Error("the log is still locked")
	}
}

// beginPanics checks that a panic reaches the caller of Begin.
func beginPanics(t *testing.T, a *execute.Attempt) {
	t.Helper()
	defer func() {
		if recover() == nil {
			t.Error("Begin does not panic")
		}
	}()
	_ = a.Begin() // it does not return
}
