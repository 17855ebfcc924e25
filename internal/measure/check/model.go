package check

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
)

// cell is the modelled state of a key.
type cell struct {
	found bool
	value string
}

// state has a cell for each key of a unit. It is immutable.
type state []cell

// model returns the expected behaviour of a unit's keys, for the
// linearizability checker. An operation of unknown outcome takes effect if it
// can. Otherwise the model treats it as never executed. That is always
// possible, because such an operation may come after all others.
func model(keys []string) porcupine.Model {
	at := make(map[string]int, len(keys))
	for i, k := range keys {
		at[k] = i
	}
	seed := maphash.MakeSeed()
	return porcupine.Model{
		Init: func() any { return make(state, len(keys)) },
		Step: func(s, input, _ any) (bool, any) {
			after, ok := apply(s.(state), input.(*history.Operation), at)
			return ok, after
		},
		Equal:             func(a, b any) bool { return slices.Equal(a.(state), b.(state)) },
		Hash:              func(s any) uint64 { return hash(seed, s.(state)) },
		DescribeOperation: func(input, _ any) string { return describe(input.(*history.Operation)) },
		DescribeState:     func(s any) string { return describeState(keys, s.(state)) },
	}
}

func hash(seed maphash.Seed, s state) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, c := range s {
		maphash.WriteComparable(&h, c)
	}
	return h.Sum64()
}

// apply returns the state after an operation, and whether the operation can
// have been answered as it was.
func apply(before state, o *history.Operation, at map[string]int) (after state, ok bool) {
	if o.Outcome == target.Failed {
		return before, true
	}
	if beside(o) > 0 {
		return before, false
	}
	after = before
	for i, step := range o.Steps() {
		where := at[step.Key]
		c := after[where]
		if o.Outcome == target.OK && !answers(c, step, o.Expect, o.Answer(i)) {
			return before, false
		}
		next, possible := effect(c, step, o.Expect)
		if !possible {
			return before, o.Outcome != target.OK
		}
		if next == c {
			continue
		}
		if &after[0] == &before[0] {
			after = slices.Clone(before)
		}
		after[where] = next
	}
	return after, true
}

// beside returns how many more results a scan has than there are keys in the
// unit.
func beside(o *history.Operation) int {
	if o.Op.Kind != target.ScanPrefix || o.Outcome != target.OK {
		return 0
	}
	return max(0, len(o.Result.Results)-len(o.Op.Ops))
}

// met reports whether the condition of an operation is met, or there is none.
func met(c cell, op target.Op, expect []byte) bool {
	switch op.Kind {
	case target.Create:
		return !c.found
	case target.CompareAndSet:
		return c.found && c.value == string(expect)
	default:
		return true
	}
}

// answers reports whether an operation on a cell can have returned the result.
func answers(c cell, op target.Op, expect []byte, r target.Result) bool {
	switch op.Kind {
	case target.Get:
		return r.Found == c.found && string(r.Value) == c.value
	case target.Create, target.CompareAndSet:
		return r.Met == met(c, op, expect)
	case target.Increment:
		n, ok := sum(c, op.Delta)
		return ok && r.Number == n
	case target.Append:
		return r.Number == int64(len(c.value)+len(op.Value))
	default:
		return true
	}
}

// effect returns the cell after an operation. It returns false if the operation
// cannot be executed on the cell.
func effect(c cell, op target.Op, expect []byte) (cell, bool) {
	switch op.Kind {
	case target.Set, target.Create, target.CompareAndSet:
		if met(c, op, expect) {
			return cell{true, string(op.Value)}, true
		}
		return c, true
	case target.Delete:
		return cell{}, true
	case target.Increment:
		n, ok := sum(c, op.Delta)
		return cell{true, strconv.FormatInt(n, 10)}, ok
	case target.Append:
		return cell{true, c.value + string(op.Value)}, true
	case target.Get:
		return c, true
	default:
		return c, false
	}
}

// sum returns the result of an increment. It returns false if the cell is not a
// number, or if the result overflows.
func sum(c cell, delta int64) (int64, bool) {
	if !c.found {
		return delta, true
	}
	n, err := strconv.ParseInt(c.value, 10, 64)
	if err != nil || delta > 0 && n > math.MaxInt64-delta || delta < 0 && n < math.MinInt64-delta {
		return 0, false
	}
	return n + delta, true
}

// describe returns a short text about an operation and its answer.
func describe(o *history.Operation) string {
	var b bytes.Buffer
	if o.Op.Kind == target.ScanPrefix {
		b.WriteString("scan: ")
	}
	for i, step := range o.Steps() {
		if i > 0 {
			b.WriteString("; ")
		}
		describeStep(&b, o, step, o.Answer(i))
	}
	if o.Outcome != target.OK {
		fmt.Fprintf(&b, " (%s)", o.Outcome)
	}
	return b.String()
}

func describeStep(b *bytes.Buffer, o *history.Operation, step target.Op, r target.Result) {
	b.WriteString(string(step.Kind))
	if len(o.Steps()) > 1 {
		fmt.Fprintf(b, " %s", step.Key)
	}
	switch step.Kind {
	case target.CompareAndSet:
		fmt.Fprintf(b, " %q to %q", o.Expect, step.Value)
	case target.Set, target.Create, target.Append:
		fmt.Fprintf(b, " %q", step.Value)
	case target.Increment:
		fmt.Fprintf(b, " %d", step.Delta)
	}
	if o.Outcome != target.OK {
		return
	}
	switch step.Kind {
	case target.Get:
		fmt.Fprintf(b, " = %s", cell{r.Found, string(r.Value)})
	case target.Increment, target.Append:
		fmt.Fprintf(b, " = %d", r.Number)
	case target.Create, target.CompareAndSet:
		fmt.Fprintf(b, " = %v", r.Met)
	}
}

func (c cell) String() string {
	if !c.found {
		return "nothing"
	}
	return strconv.Quote(c.value)
}

func describeState(keys []string, s state) string {
	if len(s) == 1 {
		return s[0].String()
	}
	var b strings.Builder
	for i, c := range s {
		fmt.Fprintf(&b, "%s: %s\n", keys[i], c)
	}
	return b.String()
}
