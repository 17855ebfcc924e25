package model

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

var (
	// ErrNotLinearizable is returned when no order of the operations explains their responses.
	ErrNotLinearizable = errors.New("no order of the operations explains their responses")
	// ErrUndecided is returned when the search for an order exceeds its timeout.
	ErrUndecided = errors.New("the search for an order has timed out")
)

// Check returns nil if a history is linearizable. All keys are absent at its start. A timeout of 0
// is no limit.
//
// The time of the search can double with each operation that overlaps the others. So check
// independent keys separately.
func Check(history []Operation, timeout time.Duration) error {
	s := newSearch(history)
	switch porcupine.CheckOperationsTimeout(s.model(), s.operations, timeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Illegal:
		return ErrNotLinearizable
	default:
		return ErrUndecided
	}
}

// Draw writes an HTML page that shows a history, and the longest orders that explain a part of it.
func Draw(path string, history []Operation, timeout time.Duration) error {
	s := newSearch(history)
	_, info := porcupine.CheckOperationsVerbose(s.model(), s.operations, timeout)
	return porcupine.VisualizePath(s.model(), info, path)
}

// search is a history in the form that Porcupine needs.
type search struct {
	// keys has the key of each cell.
	keys       []string
	operations []porcupine.Operation
	// expires is set if a value has a TTL.
	expires bool
}

func newSearch(history []Operation) *search {
	// A drawing needs small client numbers, and an end.
	var clients []int
	end := lastEvent(history) + 1
	s := &search{}
	for i := range history {
		o := &indexed{Operation: &history[i]}
		if o.Outcome == NotExecuted {
			continue
		}
		for _, step := range o.Steps {
			o.cells = append(o.cells, intern(&s.keys, step.Key))
			s.expires = s.expires || step.Expiry != Window{}
		}
		s.operations = append(s.operations, porcupine.Operation{
			ClientId: intern(&clients, o.Client),
			Input:    o,
			Call:     int64(o.Call),
			Return:   int64(min(o.Return, end)),
		})
	}
	return s
}

// lastEvent returns the time of the last call or return.
func lastEvent(history []Operation) (last time.Duration) {
	for _, o := range history {
		last = max(last, o.Call)
		if o.Return != Forever {
			last = max(last, o.Return)
		}
	}
	return last
}

// intern returns the index of an element in a list. It appends the element if it is missing.
func intern[E comparable](list *[]E, element E) int {
	if i := slices.Index(*list, element); i >= 0 {
		return i
	}
	*list = append(*list, element)
	return len(*list) - 1
}

// model returns the behavior of the store. With TTLs, Porcupine must track sets of states, which
// is slower.
func (s *search) model() porcupine.Model {
	empty := make(state, len(s.keys))
	seed := maphash.MakeSeed()
	m := porcupine.Model{
		Init: func() any { return empty },
		Step: func(before, o, _ any) (bool, any) {
			after, ok := o.(*indexed).apply(before.(state))
			return ok, after
		},
		Equal:             func(a, b any) bool { return slices.Equal(a.(state), b.(state)) },
		Hash:              func(cells any) uint64 { return hash(seed, cells.(state)) },
		DescribeOperation: func(o, _ any) string { return o.(*indexed).String() },
		DescribeState:     func(cells any) string { return s.describe(cells.(state)) },
	}
	if !s.expires {
		return m
	}
	withExpiry := porcupine.NondeterministicModel{
		Init: func() []any { return []any{empty} },
		Step: func(before, o, _ any) (states []any) {
			for _, after := range o.(*indexed).applyWithExpiry(before.(state), 0) {
				states = append(states, after)
			}
			return states
		},
		Equal:             m.Equal,
		Hash:              m.Hash,
		DescribeOperation: m.DescribeOperation,
		DescribeState:     m.DescribeState,
	}
	return withExpiry.ToModel()
}

func hash(seed maphash.Seed, s state) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, c := range s {
		maphash.WriteComparable(&h, c.Data)
	}
	return h.Sum64()
}

func (s *search) describe(cells state) string {
	var lines []string
	for i, c := range cells {
		lines = append(lines, fmt.Sprintf("%s: %v", s.keys[i], c.Value))
	}
	return strings.Join(lines, "\n")
}
