package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// handler serves a message on the node of a task, until a deadline.
type handler func(t *task, deadline time.Duration) ([]message.Reply, error)

// ask sends a message to a node that may be the primary of a partition, and returns its answer, or
// errLost. The network delivers the message twice only if it is repeatable.
func (t *task) ask(part uint32, timeout time.Duration, repeatable bool, serve handler) ([]message.Reply, error) {
	return t.askNode(t.guessHome(part), timeout, repeatable, serve)
}

// guessHome returns a node that may be the primary of a partition.
func (t *task) guessHome(part uint32) *node {
	c := t.c
	if !c.healing && c.chance(c.trouble.astray) {
		return c.parts[part].guessPrimary()
	}
	return c.parts[part].leader()
}

// askNode is like [task.ask] for a given node.
func (t *task) askNode(n *node, timeout time.Duration, repeatable bool, serve handler) (replies []message.Reply, err error) {
	c := t.c
	if !n.up {
		return nil, errNotServing
	}
	answered := false
	c.transmit(n, repeatable, func() {
		c.spawn(n, func(there *task) {
			r, e := serve(there, c.now+timeout)
			c.transmit(t.node, false, func() {
				if !answered {
					replies = r
					err = e
					answered = true
					t.wake()
				}
			})
		})
	})
	// The margin lets the node report its own timeout.
	if !t.await(c.now+timeout+5*time.Millisecond, func() bool { return answered }) {
		return nil, errLost
	}
	return replies, err
}

// transmit delivers a message to a node, or to a client if to is nil. A copy may come much later.
func (c *cluster) transmit(to *node, repeatable bool, do func()) {
	deliver := func(d time.Duration) { c.queue.Push(c.now+d, event{node: to, do: do}) }
	if !c.healing {
		if repeatable && c.chance(c.trouble.repeat) {
			deliver(c.someTime())
		}
		switch {
		case c.chance(c.trouble.loss), to != nil && c.now < c.cutUntil[to.w.partition]:
			return
		case c.chance(c.trouble.late):
			deliver(c.someTime())
			return
		}
	}
	deliver(c.between(50*time.Microsecond, time.Millisecond))
}

// sender implements [txn.Cluster] for a task.
type sender struct {
	task     *task
	deadline time.Duration
	// home is the node of the task, which executes the local steps. It is nil for a backup.
	home *node
	// group has the requests that are coordinated with locks.
	group *txn.Group
	// copies, if set, answers the Read steps for clean keys. asked are the partitions where it has not.
	copies *execute.Reader
	asked  []uint32
	// sent are the messages so far.
	sent []envelope
}

// envelope is an encoded step.
type envelope struct {
	part uint32
	step message.Request
}

func (e envelope) serve(t *task, deadline time.Duration) ([]message.Reply, error) {
	step, err := txn.ParseStep(e.step)
	if err != nil {
		t.c.violate(Start, "the step %q cannot be parsed: %v", e.step.Commands, err)
	}
	return t.execute(&step.Plan, step, nil, deadline)
}

// echo sometimes delivers copies of all messages so far, in their order. Single late copies rarely
// add up to a sequence that means something.
func (s *sender) echo() {
	c := s.task.c
	sent := s.sent
	likely := c.trouble.echo
	if s.home == nil && c.trouble.repeat > 0 { // backups are few
		likely = 0.5
	}
	if c.healing || len(sent) == 0 || !c.chance(likely) {
		return
	}
	delivered := false
	c.spawn(nil, func(t *task) {
		for _, e := range sent {
			_, _ = t.ask(e.part, 10*time.Millisecond, false, e.serve) // no sender waits for a copy
		}
		delivered = true
		s.task.wake()
	})
	s.task.await(c.now+pick(c.world, c.someTime(), time.Second), func() bool { return delivered })
}

func (*sender) PartitionOf(key []byte) uint32 { return partitionOf(key) }

func (s *sender) Do(steps ...*txn.Step) {
	steps = slices.DeleteFunc(slices.Clone(steps), s.answerFromCopy)
	if len(steps) == 0 {
		return
	}
	s.echo()
	left := len(steps) - 1
	for _, step := range steps[1:] {
		s.task.c.spawn(s.task.node, func(t *task) {
			step.Answered(s.send(t, step))
			left--
			s.task.wake()
		})
	}
	steps[0].Answered(s.send(s.task, steps[0]))
	s.task.await(forever, func() bool { return left == 0 })
	s.task.preempt()
}

// answerFromCopy reports whether it has answered a step, as the server's router does.
func (s *sender) answerFromCopy(step *txn.Step) bool {
	if s.copies == nil || step.Kind != txn.Read || slices.Contains(s.asked, step.Partition) {
		return false
	}
	if _, err := s.copies.Read(&step.Plan, nil); err != nil {
		s.asked = append(s.asked, step.Partition)
		return false
	}
	s.task.c.count(copiedSteps)
	return true
}

// send executes a step, and repeats it as its kind allows.
func (s *sender) send(t *task, step *txn.Step) ([]message.Reply, error) {
	c := t.c
	deadline := s.deadline
	switch {
	case step.Kind.Local():
		t.group = s.group
		return t.execute(&step.Plan, step, nil, deadline)
	case step.Kind == txn.Finish || step.Kind == txn.Resume:
		deadline = c.now + c.trouble.patience
	case s.group != nil && !s.group.Patient():
		deadline = min(deadline, c.now+c.trouble.patience)
	}
	if step.Kind == txn.Finish && s.group == nil && step.Partition != s.home.w.partition {
		c.count(recoveries)
	}
	e := envelope{step.Partition, step.Message()}
	s.sent = append(s.sent, e)
	for {
		replies, err := t.ask(e.part, min(deadline-c.now, c.trouble.patience), true, e.serve)
		if !errors.Is(err, errLost) && !errors.Is(err, errNotServing) {
			return replies, err
		}
		if step.Kind.Optional() || c.now >= deadline {
			return nil, errNotServing
		}
		t.delay(c.between(time.Millisecond, 50*time.Millisecond))
	}
}
