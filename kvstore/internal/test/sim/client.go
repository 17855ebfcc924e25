package sim

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

const (
	// thinking is the longest time that a client waits before its next operation.
	thinking = 40 * time.Millisecond
	// operationTimeout is how long a client retries an operation.
	operationTimeout = 1500 * time.Millisecond
	// attemptTimeout is how long a client waits for the answer of one node.
	attemptTimeout = 600 * time.Millisecond
)

// operation is a request of a client, with the answer that the client saw.
type operation struct {
	unit  *unit
	steps []step
	batch api.Batch
	// single marks a read of one key that faults follow if its value has expired.
	// stale marks a read that any node may answer. scan marks a read of all keys
	// of the unit, one key per page.
	single, stale, scan bool
	// anyCopy marks a read that goes to any node, and to the primary only if that node cannot answer.
	anyCopy bool

	// pipelined marks a write of a pipeline. follows is the one before it, or nil. entry is set, and placed
	// is called, when it is in a log. overtaken is set if the next one has stopped waiting for it.
	pipelined, overtaken bool
	follows              *operation
	entry                *entryOf
	placed               func()

	// appended has the positions of the log entries that this operation created.
	// The client does not know them.
	appended []partition.Position

	outcome   model.Outcome
	results   []api.Result
	call, end time.Duration
}

func (o *operation) isRead() bool {
	for i := range o.steps {
		if o.steps[i].Op != api.OpGet {
			return false
		}
	}
	return true
}

// String describes the operation and its answer.
func (o *operation) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "%12v - %12v %s", o.call, o.end, o.outcome)
	if o.stale {
		s.WriteString(" stale")
	}
	if o.scan {
		s.WriteString(" scan")
	}
	if o.batch.ID != nil {
		fmt.Fprintf(&s, " %s%d", o.batch.ID.Client, o.batch.ID.Seq)
	}
	for i := range o.steps {
		c := &o.steps[i]
		fmt.Fprintf(&s, " | %s %s %q %d", c.Op, c.Key, c.Value, c.Delta)
		if c.If != api.IfAny {
			fmt.Fprintf(&s, " if %s %q", c.If, c.Expect)
		}
		if c.TTL != 0 || c.KeepTTL {
			fmt.Fprintf(&s, " for %d ms, keep %t", c.TTL, c.KeepTTL)
		}
		if o.outcome == model.Succeeded {
			fmt.Fprintf(&s, " -> %t %q %s", o.results[i].Found, o.results[i].Value, o.results[i].Version)
		}
	}
	return s.String()
}

// seen is a version of a key and its value, as a client saw them.
type seen struct{ version, value string }

// client runs one operation after another. It retries an attempt that certainly
// executed nothing. It retries an attempt of unknown outcome only if the
// operation is a read or has a request ID.
type client struct {
	w     *world
	id    int
	seq   uint64
	marks int
	seen  map[string]seen

	op        *operation // nil between operations
	attempt   int        // increases, so that late answers are ignored
	deadline  time.Duration
	ambiguous bool
}

func newClient(w *world, id int) *client { return &client{w: w, id: id, seen: map[string]seen{}} }

// browse reads from any node without a pause for failures, so that reads go on while the other clients wait.
func (w *world) browse() {
	if w.healing {
		return
	}
	w.after(w.between(0, 2*thinking), w.browse)
	u, n := pick(w, w.units...), pick(w, w.nodes...)
	op := &operation{unit: u, call: w.now}
	for cell := range u.keys {
		op.steps = append(op.steps, u.get(cell))
		op.batch.Commands = append(op.batch.Commands, u.get(cell).Command)
	}
	n.later(0, func() {
		n.spawn(func(t *task) {
			if replies, ok := t.readCopies(w.parse(op)); ok {
				op.results, op.end = message.Results(replies), w.now
				w.history = append(w.history, op)
			}
		})
	})
}

// act begins an operation, unless the cluster is healing.
func (c *client) act() {
	if !c.w.healing {
		c.begin(c.draw())
	}
}

func (c *client) draw() *operation {
	w := c.w
	u := pick(w, w.units...)
	if w.chance(0.1) {
		return &operation{unit: u, steps: []step{u.get(w.rng.IntN(len(u.keys)))}, stale: true}
	}
	op := &operation{unit: u, steps: u.draw(c, u)}
	if op.isRead() && w.chance(0.3) {
		op = u.scan()
		op.anyCopy = w.chance(0.5)
		return op
	}
	op.single = len(op.steps) == 1 && op.isRead() && w.chance(0.7)
	op.anyCopy = op.isRead() && w.chance(0.5)
	if !op.anyCopy && w.chance(0.35) {
		c.seq++
		op.batch.ID = &api.RequestID{Client: string(rune('a' + c.id)), Seq: c.seq}
	}
	return op
}

func (c *client) begin(op *operation) {
	op.batch.Commands = make([]api.Command, len(op.steps))
	for i := range op.steps {
		op.batch.Commands[i] = op.steps[i].Command
	}
	op.call = c.w.now
	c.op, c.ambiguous, c.deadline = op, false, c.w.now+operationTimeout
	c.try()
}

// try sends the operation to one node.
func (c *client) try() {
	w := c.w
	n := c.target()
	if !n.up {
		c.again()
		return
	}
	c.attempt++
	attempt, op := c.attempt, c.op
	answered := func(results []api.Result, err error) {
		c.wire(nil, func() {
			if c.attempt == attempt && c.op == op {
				c.answered(results, err)
			}
		})
	}
	c.wire(n, func() { n.take(op, answered) })
	w.after(attemptTimeout, func() {
		if c.attempt == attempt && c.op == op {
			c.answered(nil, errLost)
		}
	})
}

var errLost = errors.New("no answer")

// wire delivers a request to a node, or an answer to a client. Either may be
// late or lost.
func (c *client) wire(to *node, do func()) {
	w := c.w
	d := w.between(50*time.Microsecond, time.Millisecond)
	switch {
	case w.healing:
	case w.chance(w.plan.loss):
		return
	case w.chance(w.plan.late):
		d = w.between(0, 2*attemptTimeout)
	}
	w.queue.Push(w.now+d, event{node: to, do: do})
}

// take serves a request of a client.
func (n *node) take(op *operation, answer func([]api.Result, error)) {
	if op.stale {
		answer(n.stale(op.steps[0].Key), nil)
		return
	}
	if n.servingEpoch() == 0 && !op.anyCopy { // most attempts during a fault end here, and need no task
		answer(nil, errNotServing)
		return
	}
	n.spawn(func(t *task) { answer(t.serve(op)) })
}

// target chooses the node for the next attempt.
func (c *client) target() *node {
	if c.op.stale || c.op.anyCopy {
		return pick(c.w, c.w.nodes...)
	}
	return c.w.guessPrimary()
}

// guessPrimary returns the primary, a node that believes it is the primary, or
// any node.
func (w *world) guessPrimary() *node {
	switch draw := w.rng.IntN(20); {
	case draw < 1:
		return pick(w, w.nodes...)
	case draw < 8:
		from := w.rng.IntN(len(w.nodes))
		for i := range w.nodes {
			if n := w.nodes[(from+i)%len(w.nodes)]; n.up && n.servingEpoch() != 0 {
				return n
			}
		}
	}
	return w.leader()
}

func (c *client) answered(results []api.Result, err error) {
	op := c.op
	if op.results = results; err == nil {
		c.learn(results)
		c.finish(model.Succeeded)
		return
	}
	refusal := (*api.Error)(nil)
	switch {
	case errors.Is(err, errNotServing):
		c.again()
	case errors.As(err, &refusal) && refusal.Code == api.CodeConditionFailed:
		c.finish(model.Refused)
	case refusal != nil && !errors.Is(err, errUnknown):
		c.w.violate(Linearizability, "%+v is refused: %v", op.batch, err)
	case op.isRead():
		c.again()
	default:
		c.ambiguous = true
		if op.batch.ID != nil {
			c.w.count(repetitions)
			c.again()
		} else {
			c.finish(model.Unknown)
		}
	}
}

// again retries the operation after a short delay, or ends it if its time is
// up.
func (c *client) again() {
	switch {
	case c.w.now < c.deadline:
		c.attempt++
		attempt := c.attempt
		c.w.after(c.w.between(0, 50*time.Millisecond), func() {
			if c.attempt == attempt {
				c.try()
			}
		})
	case c.ambiguous:
		c.finish(model.Unknown)
	default:
		c.finish(model.NotExecuted)
	}
}

func (c *client) finish(o model.Outcome) {
	w, op := c.w, c.op
	c.op = nil
	op.end, op.outcome = w.now, o
	if o != model.NotExecuted {
		w.history = append(w.history, op)
	}
	switch {
	case op.stale:
		w.count(staleReads)
	case o == model.Refused:
		w.count(refusals)
	case o == model.Unknown:
		w.count(unknowns)
	case o == model.Succeeded && op.isRead():
		w.count(reads)
	case o == model.Succeeded:
		w.count(acked)
	}
	w.note("ends", c.id, uint64(o), uint64(op.call), uint64(len(op.steps)))
	w.after(w.between(0, thinking), c.act)
}

// learn remembers the versions that the client has seen, for the conditions of
// later operations.
func (c *client) learn(results []api.Result) {
	for i, s := range c.op.steps {
		r := results[i]
		switch {
		case r.Version == "":
			delete(c.seen, string(s.Key))
		case s.Op == api.OpSet:
			c.seen[string(s.Key)] = seen{r.Version, string(s.Value)}
		case s.Op != api.OpExpire:
			c.seen[string(s.Key)] = seen{r.Version, string(r.Value)}
		default:
			delete(c.seen, string(s.Key))
		}
	}
}
