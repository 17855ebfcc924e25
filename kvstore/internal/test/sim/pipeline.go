package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// This file has pipelines of two writes in different partitions. A real node orders them if it leads both.
// Here the two primaries stand for one node.

// pipeline sends a second write as soon as the first has its place. When the second has its answer, another
// client reads the key of the first.
func (l *teller) pipeline(t *task) {
	c := l.c
	cell := c.rng.IntN(len(c.keys.keys))
	otherCell := (cell + keysEach) % len(c.keys.keys)
	first := &operation{unit: c.keys, steps: []step{l.write(cell)}, pipelined: true}
	second := &operation{unit: c.keys, steps: []step{l.write(otherCell)}, pipelined: true, follows: first}

	ended := false
	first.placed = t.wake
	c.spawn(nil, func(other *task) {
		l.performOnce(other, first)
		ended = true
		t.wake()
	})
	t.await(forever, func() bool { return ended || first.entry != nil })
	if first.entry != nil {
		l.performOnce(t, second)
	}
	if second.entry != nil && second.outcome == model.Succeeded {
		l.perform(t, &operation{unit: c.keys, steps: []step{c.keys.get(cell)}})
	}
	t.await(forever, func() bool { return ended })
	if second.entry != nil && second.outcome == model.Succeeded && first.outcome == model.Succeeded && !first.overtaken {
		c.count(pipelines)
		first.end = min(first.end, second.end) // it took effect before the second one
	}
}

// performOnce is like [teller.perform], without a retry.
func (l *teller) performOnce(t *task, o *operation) {
	c := l.c
	o.call = c.now
	o.outcome = model.NotExecuted
	l.tryOnce(t, o)
	o.end = c.now
	c.history = append(c.history, o)
}

// place records that a pipelined write is in the log.
func (e *env) place(o *operation) {
	if e.attempt.Result().IsRead() || !e.attempt.Place() {
		return
	}
	o.entry = &entryOf{node: e.node, process: e.node.process, epoch: e.attempt.Epoch(), lsn: e.appended.LSN}
	if o.placed != nil {
		o.placed()
	}
}

// entryOf names an entry that a process of a node has appended.
type entryOf struct {
	node                *node
	process, epoch, lsn uint64
}

// isDecided reports whether the entry is committed, or its outcome is unknown.
func (e *entryOf) isDecided() bool {
	n := e.node
	_, epoch := n.replica.Role()
	return !n.up || n.process != e.process || epoch != e.epoch || n.committed >= e.lsn
}

// barrier implements [execute.Barrier] by the rules of the engine's barriers. It holds back the commits of
// a node until the earlier write of a pipeline is decided.
type barrier struct {
	node    *node
	earlier *operation
}

func (b barrier) Insert(epoch uint64) {
	n, earlier := b.node, b.earlier
	if n.servingEpoch() != epoch {
		return
	}
	barrier := n.replica.AddBarrier()
	backoff := sleep.Backoff{Min: time.Millisecond, Max: pollInterval}
	var check func(pause time.Duration)
	check = func(pause time.Duration) {
		switch {
		case earlier.entry.isDecided():
		case earlier.entry.node.replica.Stuck():
			earlier.overtaken = true // a real client gets "outcome unknown"
		default:
			n.later(pause, func() { check(backoff.Next(pause)) })
			return
		}
		n.replica.RemoveBarrier(epoch, barrier)
	}
	n.later(0, func() { check(backoff.Min) })
}
