package model

import (
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// cell is the modelled value of a key, "" if the key does not exist.
type cell struct {
	value string
	// may is the earliest time at which the value may have expired, must the time
	// by which it must have. Both are 0 if the value never expires.
	may, must time.Duration
}

// state holds the cells of a unit.
type state [2]cell

// model returns the expected behaviour of a unit's keys, for the
// linearizability check. An operation of unknown outcome takes effect if it
// can. Otherwise the model treats it as never executed. That is always
// possible, because such an operation may come after all others.
func (m Store) model(expires bool) porcupine.Model {
	if expires {
		// The answer does not always show whether a value had expired.
		return (&porcupine.NondeterministicModel{
			Init: func() []any { return []any{state{}} },
			Step: func(s, input, _ any) []any {
				var next []any
				for _, n := range m.steps(s.(state), input.(*Operation)) {
					next = append(next, n)
				}
				return next
			},
		}).ToModel()
	}
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(s, input, _ any) (bool, any) {
			next, ok := m.apply(s.(state), input.(*Operation))
			return ok, next
		},
	}
}

// steps returns the possible states after an operation. There can be two,
// because a value may or may not have expired before the operation.
func (m Store) steps(s state, o *Operation) (next []state) {
	before := s[0]
	if before.must == 0 {
		if n, ok := m.apply(s, o); ok {
			next = append(next, n)
		}
		return next
	}
	if o.Call < before.must {
		if n, ok := m.apply(s, o); ok {
			next = append(next, n)
		}
	}
	if o.End >= before.may {
		s[0] = cell{}
		if n, ok := m.apply(s, o); ok && (len(next) == 0 || next[0] != n) {
			next = append(next, n)
		}
	}
	return next
}

// apply returns the state after an operation, and whether the operation can
// have ended as it did.
func (m Store) apply(before state, o *Operation) (after state, ok bool) {
	after = before
	executed, ok := m.change(after[:], o)
	if !executed {
		return before, ok
	}
	return after, ok
}

// change is like apply, for any number of cells. The caller drops the changed
// cells unless the operation is executed.
func (m Store) change(cells []cell, o *Operation) (executed, ok bool) {
	for i := range o.Steps {
		s := &o.Steps[i]
		c := &cells[s.Cell]
		if !s.met(c.value) {
			return false, o.Outcome != Succeeded
		}
		if o.Outcome == Succeeded && !s.answered(c.value, &o.Results[i]) {
			return false, false
		}
		m.effect(s, c, o)
	}
	return true, o.Outcome != Refused
}

// met reports whether the condition of a step is met.
func (s *Step) met(value string) bool {
	switch s.If {
	case api.IfAbsent:
		return value == ""
	case api.IfPresent:
		return value != ""
	case api.IfVersion:
		return value == s.Expect
	default:
		return true
	}
}

// answered reports whether a step on a value can have returned the result.
func (s *Step) answered(value string, r *api.Result) bool {
	switch s.Op {
	case api.OpGet:
		return r.Found == (value != "") && string(r.Value) == value
	case api.OpSet, api.OpDelete:
		return !s.Report || r.Found == (value != "") && string(r.Value) == value
	case api.OpIncrement:
		return r.Number == number(value)+s.Delta
	case api.OpAppend:
		return string(r.Value) == value+string(s.Value)
	default:
		return r.Found == (value != "")
	}
}

func number(value string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64) // "" is 0
	return n
}

// effect applies a step to a cell.
func (m Store) effect(s *Step, c *cell, o *Operation) {
	switch s.Op {
	case api.OpSet:
		c.value = string(s.Value)
		if !s.KeepTTL {
			m.expire(s, c, o)
		}
	case api.OpDelete:
		*c = cell{}
	case api.OpIncrement:
		c.value = strconv.FormatInt(number(c.value)+s.Delta, 10)
	case api.OpAppend:
		c.value += string(s.Value)
	case api.OpExpire:
		if c.value != "" {
			m.expire(s, c, o)
		}
	}
}

func (m Store) expire(s *Step, c *cell, o *Operation) {
	c.may, c.must = 0, 0
	if s.TTL == 0 {
		return
	}
	c.may, c.must = m.ExpiryWindow(o.Call, o.End, time.Duration(s.TTL)*time.Millisecond)
	if o.End == Forever {
		c.must = Forever
	}
}
