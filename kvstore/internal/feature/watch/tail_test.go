package watch

import (
	"testing"
	"time"
)

func TestTailReportsEachWriteOrBreaks(t *testing.T) {
	for name, last := range map[string]changesAnswer{
		"the log no longer continues": {From: lsn(7), To: lsn(7), Gone: true, Tail: &tailAnswer{Current: true}},
		"the primary sends no keys":   {From: lsn(7), To: lsn(8)},
	} {
		t.Run(name, func(t *testing.T) {
			h, reported, start := newHub(), 0, time.Unix(1, 0)
			tail := &Tail{watcher: &Watcher{hub: h}, start: lsn(5), current: start, report: func(w []Written) { reported += len(w) }}
			answer := func(a changesAnswer, second int64) {
				h.publish()
				poll, _, _ := h.beginPoll([]int{0})
				h.deliver(poll, []changesAnswer{a}, time.Unix(second, 0))
			}
			h.subscribe("watched", []int{0})
			answer(changesAnswer{To: lsn(4)}, 1)
			early, _, _ := h.beginPoll([]int{0})
			h.attach(tail)
			h.deliver(early, []changesAnswer{{From: lsn(4), To: lsn(6)}}, start) // it has not asked for keys

			answer(changesAnswer{From: lsn(4), To: lsn(6), Tail: &tailAnswer{Written: []Written{{At: lsn(6)}}}}, 2)
			if reported != 1 || !tail.Current().Equal(start) {
				t.Errorf("after an answer that is behind: %d writes, current at %v", reported, tail.Current())
			}
			answer(changesAnswer{From: lsn(6), To: lsn(7), Tail: &tailAnswer{Written: []Written{{At: lsn(7)}}, Current: true}}, 3)
			if reported != 2 || tail.Current().Unix() != 3 {
				t.Errorf("after a current answer: %d writes, current at %v", reported, tail.Current())
			}
			answer(last, 4)
			answer(changesAnswer{From: h.parts[0].at, To: lsn(9), Tail: &tailAnswer{Current: true}}, 5)
			if !tail.Current().IsZero() {
				t.Errorf("the tail has missed writes, and is current at %v", tail.Current())
			}
			tail.Close()
			if _, _, after := h.beginPoll([]int{0}); len(after) != 1 || after[0].Tail {
				t.Errorf("the watch alone asks for %+v", after)
			}
		})
	}
}
