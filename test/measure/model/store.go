package model

import (
	"math"
	"slices"
	"strconv"
)

// cell is the state of one key.
type cell struct {
	Value
	expiry Window
}

// state has a cell for each key of a history. It is immutable.
type state []cell

// with returns a state that differs in one cell.
func (s state) with(index int, c cell) state {
	if s[index] == c {
		return s
	}
	changed := slices.Clone(s)
	changed[index] = c
	return changed
}

// indexed is an operation, with the index of the cell for each of its steps.
type indexed struct {
	*Operation
	cells []int
}

// apply returns the state after the operation, and whether the operation can have ended as it did.
func (o *indexed) apply(before state) (state, bool) {
	after := before
	for i := range o.Steps {
		step := &o.Steps[i]
		old := after[o.cells[i]]
		if !step.allows(old.Value) {
			return before, o.Outcome != Succeeded
		}
		changed, valid := step.execute(old)
		if !valid {
			return before, o.Outcome == Unknown
		}
		if o.Outcome == Succeeded && !step.explains(old.Value, changed.Value) {
			return before, false
		}
		after = after.with(o.cells[i], changed)
	}
	return after, o.Outcome != Refused
}

// applyWithExpiry returns all states that can follow the operation, if the keys of its steps from
// the given one on may have expired. There can be several, because a response does not always show
// whether a value had expired.
func (o *indexed) applyWithExpiry(before state, step int) []state {
	if step == len(o.Steps) {
		if after, ok := o.apply(before); ok {
			return []state{after}
		}
		return nil
	}
	index := o.cells[step]
	old := before[index]
	if old.expiry.Must == 0 || o.Return < old.expiry.May {
		return o.applyWithExpiry(before, step+1)
	}
	var states []state
	if o.Call < old.expiry.Must {
		states = o.applyWithExpiry(before, step+1)
	}
	for _, expired := range o.applyWithExpiry(before.with(index, cell{}), step+1) {
		// An expiry that makes no difference to this operation is left to a later one. Otherwise a slow
		// operation would allow all that overlap it to miss the value too early.
		canWait := expired[index] == cell{} && slices.ContainsFunc(states, func(s state) bool {
			return slices.Equal(s, expired.with(index, old))
		})
		if !canWait {
			states = append(states, expired)
		}
	}
	return states
}

// allows reports whether a value meets the condition of the step.
func (s *Step) allows(v Value) bool {
	switch s.If {
	case IfEqual:
		return v == s.Expect
	case IfPresent:
		return v.Found
	default:
		return true
	}
}

// execute returns the cell after the step. It returns false for an increment that overflows, or
// whose key has no number.
func (s *Step) execute(c cell) (cell, bool) {
	switch s.Action {
	case Set:
		c.Value = Value{Found: true, Data: s.Data}
	case Delete:
		c = cell{}
	case Append:
		c.Value = Value{Found: true, Data: c.Data + s.Data}
	case Increment:
		n, ok := sum(c.Value, s.Delta)
		if !ok {
			return c, false
		}
		c.Value = Number(n)
	}
	if setsExpiry := s.Action == Set || s.Action == Expire; setsExpiry && c.Found && !s.KeepExpiry {
		c.expiry = s.Expiry
	}
	return c, true
}

func sum(v Value, delta int64) (int64, bool) {
	if !v.Found {
		return delta, true
	}
	n, err := strconv.ParseInt(v.Data, 10, 64)
	overflows := delta > 0 && n > math.MaxInt64-delta || delta < 0 && n < math.MinInt64-delta
	return n + delta, err == nil && !overflows
}

// explains reports whether the response to the step agrees with the values before and after it.
func (s *Step) explains(before, after Value) bool {
	switch s.Shows {
	case ValueBefore:
		return s.Shown == before
	case ValueAfter:
		return s.Shown == after
	case Presence:
		return s.Shown.Found == before.Found
	case LengthAfter:
		return s.Length == len(after.Data)
	default:
		return true
	}
}
