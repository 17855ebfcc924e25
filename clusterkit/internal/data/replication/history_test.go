package replication_test

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// operation is one call for a key. All written values are unique, and "" stands for no value.
type operation struct {
	key           string
	reads, writes bool
	// seen is the value that it has read, and written the one that it has written.
	seen, written string
	unknown       bool
}

// register is the model of one key. An operation with an unknown outcome never returns, so it can be
// ordered after all others if it had no effect.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		switch {
		case op.reads && op.seen != state:
			return op.unknown, state
		case op.writes:
			return true, op.written
		default:
			return true, state
		}
	},
}

type history struct {
	// clock orders the calls and returns, which may share one instant of virtual time.
	clock atomic.Int64

	mu                              sync.Mutex
	byKey                           map[string][]porcupine.Operation
	succeeded, unknown, notExecuted int
}

// record makes a call, which fills in the operation.
func (h *history) record(t *testing.T, key string, call func(op *operation) error) {
	op := operation{key: key}
	began := h.clock.Add(1)
	err := call(&op)
	ended := h.clock.Add(1)

	h.mu.Lock()
	defer h.mu.Unlock()
	op.unknown = errors.Is(err, clusterkit.ErrUnknown)
	switch {
	case err == nil:
		h.succeeded++
	case op.unknown == errors.Is(err, clusterkit.ErrUnavailable), op.unknown && !op.writes:
		t.Errorf("%+v has an error of the wrong kind: %v", op, err)
	case op.unknown:
		h.unknown++
		ended = math.MaxInt64
	default:
		h.notExecuted++
		return
	}
	h.byKey[key] = append(h.byKey[key], porcupine.Operation{Input: op, Call: began, Return: ended})
}

func (h *history) check(t *testing.T) {
	t.Logf("%d operations have succeeded, %d have an unknown outcome, and %d were not executed", h.succeeded, h.unknown, h.notExecuted)
	if h.succeeded < 100 {
		t.Error("too few operations have succeeded")
	}
	for key, operations := range h.byKey {
		if !porcupine.CheckOperations(register, withoutUnobserved(operations)) {
			t.Errorf("the history of %s is not linearizable", key)
			for _, op := range operations {
				t.Logf("%d to %d: %+v", op.Call, op.Return, op.Input)
			}
		}
	}
}

// withoutUnobserved drops the operations with an unknown outcome that cannot explain any read. That
// does not change the verdict, but each of them would double the time of the search.
func withoutUnobserved(operations []porcupine.Operation) []porcupine.Operation {
	seen := map[string]bool{}
	for _, recorded := range operations {
		if op := recorded.Input.(operation); op.reads {
			seen[op.seen] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(operations), func(recorded porcupine.Operation) bool {
		op := recorded.Input.(operation)
		changesNothing := op.reads && op.seen == op.written
		return op.unknown && (!seen[op.written] || changesNothing)
	})
}
