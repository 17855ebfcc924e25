package workload

import (
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// script tells a ledger what clients have seen, one call after the other.
type script struct{ *jobLedger }

// push returns the names of new jobs of one producer.
func (s script) push(key string, count int, o outcome) []string {
	p := s.beginPush(key, 0, count)
	s.endPush(p, o)
	var names []string
	for _, j := range p.jobs {
		names = append(names, j.name)
	}
	return names
}

func (s script) pop(names ...string)  { s.took(take{began: s.now()}, names) }
func (s script) move(names ...string) { s.took(take{began: s.now(), moves: true}, names) }
func (s script) rest(names ...string) { s.took(take{began: s.now(), remains: true}, names) }

func (s script) doubt(t take) {
	t.began = s.now()
	s.mayHaveTaken(t)
}

func TestEachJobIsAccountedFor(t *testing.T) {
	for _, tc := range []struct {
		name string
		// play begins with three acknowledged jobs in the list "a".
		play    func(s script, a []string)
		want    []check.Kind
		excused int
	}{
		{name: "taken or still queued", play: func(s script, a []string) {
			s.pop(a[0])
			s.rest(a[1:]...)
		}},
		{name: "one is gone", want: []check.Kind{check.Lost}, play: func(s script, a []string) {
			s.pop(a[0], a[2])
		}},
		{name: "an unknown pop has taken it", excused: 1, play: func(s script, a []string) {
			s.doubt(take{limit: 1})
			s.pop(a[1:]...)
		}},
		{name: "an unknown pop of one job explains only one", want: []check.Kind{check.Lost}, excused: 1, play: func(s script, a []string) {
			s.doubt(take{limit: 1})
			s.pop(a[2])
		}},
		{name: "an unknown pop came too late", want: []check.Kind{check.Lost}, play: func(s script, a []string) {
			s.pop(a[1])
			s.doubt(take{limit: 1})
			s.pop(a[2])
		}},
		{name: "an unknown pop had another key", want: []check.Kind{check.Lost}, play: func(s script, a []string) {
			s.doubt(take{key: "b", limit: 1})
			s.pop(a[1:]...)
		}},
		{name: "the unknown pop of all keys is needed for the other key", excused: 2, play: func(s script, a []string) {
			s.push("b", 1, executed)
			s.doubt(take{limit: 1})
			s.doubt(take{key: "a", limit: 1})
			s.pop(a[1:]...)
		}},
		{name: "an unknown move excuses nothing", want: []check.Kind{check.Lost}, play: func(s script, a []string) {
			s.doubt(take{moves: true, limit: 1})
			s.pop(a[1:]...)
		}},
		{name: "taken twice", want: []check.Kind{check.Duplicated}, play: func(s script, a []string) {
			s.pop(a...)
			s.pop(a[2])
		}},
		{name: "taken and still queued", want: []check.Kind{check.Duplicated}, play: func(s script, a []string) {
			s.pop(a[0])
			s.rest(a...)
		}},
		{name: "moved twice", want: []check.Kind{check.Duplicated}, play: func(s script, a []string) {
			s.move(a[0])
			s.move(a[0])
			s.pop(a...)
		}},
		{name: "invented", want: []check.Kind{check.Corrupt}, play: func(s script, a []string) {
			s.pop(append(a, "job 4 of producer 0")...)
		}},
		{name: "refused and yet queued", want: []check.Kind{check.Phantom}, play: func(s script, a []string) {
			s.pop(append(a, s.push("a", 1, notExecuted)...)...)
		}},
		{name: "unknown pushes come late or never", play: func(s script, a []string) {
			s.push("a", 1, unknown)
			late := s.push("a", 1, unknown)
			s.pop(slices.Concat(a, s.push("a", 1, executed), late)...)
		}},
		{name: "half of an unknown push", want: []check.Kind{check.Lost}, play: func(s script, a []string) {
			s.pop(append(a, s.push("a", 2, unknown)[0])...)
		}},
		{name: "overtaken by a later call", want: []check.Kind{Reordered}, play: func(s script, a []string) {
			s.pop(a[0], a[2])
			s.rest(a[1])
		}},
		{name: "overtaken in one reply", want: []check.Kind{Reordered}, play: func(s script, a []string) {
			s.pop(a[1], a[0], a[2])
		}},
		{name: "nil from a list that has a job", want: []check.Kind{Overlooked}, play: func(s script, a []string) {
			s.pop(a[:2]...)
			s.took(take{began: s.now(), waits: true}, nil)
			s.rest(a[2])
		}},
		{name: "nil from a list that may have been empty for a moment", play: func(s script, a []string) {
			waiting := take{began: s.now(), waits: true}
			slow := take{began: s.now()}
			later := s.push("a", 1, executed)
			s.took(waiting, nil)
			s.took(slow, a)
			s.rest(later...)
		}},
		{name: "overlapping calls answer in any order", play: func(s script, a []string) {
			slow := take{began: s.now()}
			s.pop(a[1:]...)
			s.took(slow, a[:1])
		}},
	} {
		s := script{newLedger("queue")}
		tc.play(s, s.push("a", 3, executed))
		var result JobResult
		s.judge(&result)
		var kinds []check.Kind
		for _, f := range result.Findings {
			kinds = append(kinds, f.Kind)
		}
		if !slices.Equal(kinds, tc.want) || result.Excused != tc.excused {
			t.Errorf("%s: %v with %d excused, want %v with %d", tc.name, result.Findings, result.Excused, tc.want, tc.excused)
		}
	}
}

func TestKeysOfAQueueAreInBothHalvesOfTheSlots(t *testing.T) {
	for _, q := range newQueues("queues/") {
		first, last := topology.Slot(q.keys[0]), topology.Slot(q.keys[len(q.keys)-1])
		if len(q.keys) > 1 && (first >= slotCount/2 || last < slotCount/2) {
			t.Errorf("%v have the slots %d to %d", q.keys, first, last)
		}
	}
}
