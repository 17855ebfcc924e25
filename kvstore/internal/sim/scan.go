package sim

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// pageDelay is the longest time before a client asks for the next page.
const pageDelay = 300 * time.Millisecond

// scan is a read of all keys of a unit from one snapshot, one key per page. The
// client asks the same process for all pages, and has one timeout for all of
// them.
type scan struct {
	node         *node
	op           *operation
	epoch, clock uint64
	snapshot     []command.Item
	results      []api.Result
	answer       func([]api.Result, error)
}

// scan begins a scan. The lease is checked after the first page has been read.
func (n *node) scan(op *operation, answer func([]api.Result, error)) {
	s := &scan{node: n, op: op, epoch: n.servingEpoch(), clock: n.expiryNow(), answer: answer}
	if s.epoch == 0 {
		answer(nil, errNotServing)
		return
	}
	if last := n.replica.Last().LSN; last > n.committed {
		n.wait(last, &request{node: n, settled: s.take, answer: answer})
		return
	}
	s.take()
}

// take takes the snapshot. Every write that may have been evaluated before the
// clock was read is committed by then.
func (s *scan) take() {
	for i := range s.op.steps {
		s.snapshot = append(s.snapshot, s.node.items[string(command.UserKey(s.op.steps[i].Key))])
	}
	s.node.w.count(scans)
	s.page()
}

// page reads the next page, or answers if there is none.
func (s *scan) page() {
	i, n := len(s.results), s.node
	if i == len(s.snapshot) {
		s.answer(s.results, nil)
		return
	}
	item := s.snapshot[i]
	if item.Expires == 0 || item.Expires > s.clock {
		s.read(item)
		return
	}
	n.w.count(expirations)
	s.expire(command.Version(item.Version))
}

// expire deletes an expired value. The value was certainly absent from the
// snapshot only if the epoch still lasts afterwards.
func (s *scan) expire(version string) {
	c := api.Command{Op: api.OpGet, Key: s.op.steps[len(s.results)].Key, If: api.IfVersion, Version: version}
	s.node.execute(&operation{batch: api.Batch{Commands: []api.Command{c}}}, func(_ []api.Result, err error) {
		if !errors.Is(err, api.ErrConditionFailed) || s.node.servingEpoch() != s.epoch {
			s.answer(nil, errNotServing)
			return
		}
		s.read(command.Item{})
	})
}

// read adds an item to the results, which ends the page.
func (s *scan) read(item command.Item) {
	n := s.node
	s.results = append(s.results, value(item)...)
	if len(s.results) > 1 {
		s.page()
		return
	}
	req := &request{node: n, epoch: s.epoch, answer: func(_ []api.Result, err error) {
		if err != nil {
			s.answer(nil, err)
			return
		}
		n.later(n.w.between(0, pageDelay), s.page)
	}}
	n.soon(req.cover)
}
