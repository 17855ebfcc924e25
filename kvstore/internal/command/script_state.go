package command

import (
	"cmp"
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file has what an interpreter may know about a running [Script] and its request.

// Request returns the request that runs the script. The caller must not change it.
func (s *Script) Request() *Request { return s.outer.request }

// Limits returns the limits of the script's request.
func (s *Script) Limits() *limits.Request { return s.outer.limits }

// Host returns the node that runs the script.
func (s *Script) Host() Scripts { return s.outer.host.Scripts }

// Database returns the number of the database in which the script runs.
func (s *Script) Database() int {
	database, _, _ := SplitKey([]byte{s.outer.space, 0})
	return database
}

// Now returns the Unix time in milliseconds. It is the same in all evaluations of a [Group].
func (s *Script) Now() int64 {
	now := s.inner.now
	if t := s.inner.transaction; t != nil {
		now.Clock = cmp.Or(t.firstRun, now.Clock)
	}
	return int64(now.Clock) + now.DayOffset
}

// Effects returns the writes of this run so far, in order.
func (s *Script) Effects() []effect.Effect { return s.inner.effects }

// Written returns about how many bytes these writes take.
func (s *Script) Written() int { return s.inner.written }

// UsedKeys yields the keys of the script's database that its request has read or written, and whether they
// exist. A key may occur twice, and then has its present state the second time. The keys of a group's other
// members are left out, because they may belong to other clients.
func (s *Script) UsedKeys() iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		visit := func(e *entry) bool {
			return !e.known || e.key[0] != s.outer.space || yield(e.key[1:], e.Found)
		}
		for _, used := range []*usedKeys{&s.outer.keys, &s.inner.keys} {
			if !visit(&used.first) {
				return
			}
			for _, e := range used.others {
				if !visit(e) {
					return
				}
			}
		}
	}
}

// SharedBy returns the interpreter's own state, which all scripts of one evaluation of a request share. It
// begins as the zero value. All calls must name the same type.
func SharedBy[T any](s *Script) *T {
	runs := s.outer.scripts
	shared, ok := runs.shared.(*T)
	if !ok {
		shared = new(T)
		runs.shared = shared
	}
	return shared
}
