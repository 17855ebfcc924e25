package sim

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// teller is a client that uses the keys of all partitions. Every value is a random number, so any
// key can be an account, and a value shows which request has written it.
type teller struct {
	*client
	c *cluster
}

func newTeller(c *cluster, id int) *teller { return &teller{newClient(c.world, id), c} }

// work runs one operation after another until the cluster heals.
func (l *teller) work(t *task) {
	c := l.c
	var answered []*operation
	t.delay(c.between(0, thinking))
	for !c.healing {
		if len(answered) > 0 && c.chance(0.05) {
			l.repeat(t, pick(c.world, answered...))
			continue
		}
		if !c.trouble.calm && c.chance(c.trouble.pipelining) {
			l.pipeline(t)
			continue
		}
		o := l.draw()
		o.anyCopy = o.isRead() && c.chance(0.5)
		if !o.isRead() && c.chance(0.5) {
			l.identify(o)
			if c.chance(c.trouble.reserving) {
				l.reserve(t, o)
			}
		}
		l.perform(t, o)
		if o.batch.ID != nil && o.outcome <= model.Refused {
			answered = append(answered, o)
		}
		if !c.trouble.calm {
			t.delay(c.between(0, thinking))
		}
	}
}

// probe reads single keys and waits for none, so that reads go on while the other clients wait.
func (l *teller) probe(t *task) {
	c := l.c
	for !c.healing {
		o := &operation{unit: c.keys, steps: []step{c.keys.get(c.rng.IntN(len(c.keys.keys)))}, call: c.now}
		o.anyCopy = c.chance(0.5)
		if results, err := l.send(t, o, 5*time.Millisecond); err == nil {
			o.results = results
			o.end = c.now
			c.history = append(c.history, o)
		}
		t.delay(c.between(0, thinking/4))
	}
}

func (l *teller) identify(o *operation) {
	l.seq++
	o.batch.ID = &api.RequestID{Client: strconv.Itoa(l.id), Seq: l.seq}
}

func (l *teller) draw() *operation {
	c := l.c
	u := l.c.keys
	cells := c.rng.Perm(len(u.keys))
	if c.trouble.large > 0 && c.chance(0.7) { // keys of one partition make several pieces
		neighbor := slices.Index(cells, cells[0]^1)
		cells[1], cells[neighbor] = cells[neighbor], cells[1]
	}
	if hot := c.trouble.hot; hot > 0 {
		cells = slices.DeleteFunc(cells, func(cell int) bool { return cell%keysEach > 0 || cell/keysEach >= hot })
	}
	cells = cells[:min(len(cells), pick(c.world, 2, 2, 2, 3, 4))]
	o := &operation{unit: u}
	each := func(f func(cell int) step) {
		for _, cell := range cells {
			o.steps = append(o.steps, f(cell))
		}
	}
	switch draw := c.rng.IntN(20); {
	case draw < 3:
		o.steps = []step{u.get(cells[0])}
	case draw < 5:
		o.steps = []step{l.write(cells[0])}
	case draw < 6:
		first := cells[0] - cells[0]%keysEach
		o.steps = []step{u.get(first), u.get(first + 1)}
		o.scan = true
	case draw < 10:
		each(u.get)
	case draw < 13: // a transfer
		d := l.delta()
		o.steps = []step{u.on(cells[0], api.Command{Op: api.OpIncrement, Delta: -d}), u.on(cells[1], api.Command{Op: api.OpIncrement, Delta: d})}
	case draw < 16: // write skew, unless the keys that are only read are locked too
		each(u.get)
		o.steps[0] = l.write(cells[0])
	case draw < 18: // a condition on one key guards all
		each(l.write)
		s := &o.steps[c.rng.IntN(len(cells))]
		s.If = pick(c.world, api.IfAbsent, api.IfPresent, api.IfVersion, api.IfVersion)
		if s.If == api.IfVersion {
			*s = u.ifSeen(l.client, *s)
		}
	default:
		each(l.write)
		o.steps = append(o.steps, u.get(cells[0]))
	}
	return o
}

func (l *teller) write(cell int) step {
	c := l.c
	u := l.c.keys
	if c.chance(c.trouble.deleting) {
		return u.on(cell, api.Command{Op: api.OpDelete, Report: c.chance(0.5)})
	}
	s := u.set(cell, strconv.FormatInt(l.delta(), 10))
	s.Report = c.chance(0.5)
	if c.chance(c.trouble.expiring) {
		s.TTL = 1 + c.someTime().Milliseconds()
	}
	return s
}

// send makes one attempt, at the home of the operation.
func (l *teller) send(t *task, o *operation, timeout time.Duration) ([]api.Result, error) {
	home := uint32(0)
	o.batch.Commands = make([]api.Command, len(o.steps))
	for i := range o.steps {
		o.batch.Commands[i] = o.steps[i].Command
		home = max(home, partitionOf(o.steps[i].Key))
	}
	if l.c.trouble.anyHome && o.batch.ID == nil && !o.scan && len(o.steps) > 1 {
		home = uint32(l.c.rng.IntN(len(l.c.parts)))
	}
	n := t.guessHome(home)
	if o.anyCopy && !l.c.trouble.calm && l.c.chance(0.7) {
		n = pick(n.w, n.w.nodes...)
	}
	replies, err := t.askNode(n, timeout, o.batch.ID != nil, func(t *task, deadline time.Duration) ([]message.Reply, error) {
		return t.serveTeller(o, deadline)
	})
	if txn.IsBehindLarge(err) {
		return nil, errNotServing // the server repeats such a request, also without faults
	}
	if l.c.trouble.calm && err != nil && !errors.Is(err, api.ErrConditionFailed) {
		l.c.violate(Progress, "without faults, %+v ends with: %v", o.batch, err)
	}
	return message.Results(replies), err
}

// perform runs an operation, with the retries that are safe, and adds it to the history.
func (l *teller) perform(t *task, o *operation) {
	c := l.c
	o.call = c.now
	o.outcome = model.NotExecuted
	deadline := c.now + operationTimeout/2
	for c.now < deadline {
		again := l.tryOnce(t, o)
		if !again {
			break
		}
		t.delay(c.between(0, 50*time.Millisecond))
	}
	o.end = c.now
	c.history = append(c.history, o)
	c.note("ends", l.id, uint64(o.outcome), uint64(o.call), uint64(len(o.steps)))
}

// tryOnce sends an operation and records its outcome. It reports whether a retry is needed and safe.
func (l *teller) tryOnce(t *task, o *operation) (again bool) {
	results, err := l.send(t, o, l.c.trouble.timeout)
	switch {
	case err == nil:
		o.outcome = model.Succeeded
		o.results = results
		l.op = o
		l.learn(results)
	case errors.Is(err, api.ErrConditionFailed):
		o.outcome = model.Refused
	case !errors.Is(err, errNotServing) && !errors.Is(err, errLost) && !errors.Is(err, errUnknown):
		l.c.violate(Serializability, "%+v is refused: %v", o.batch, err)
	case o.batch.ID != nil: // a copy of the request may still be in flight
		o.outcome = model.Unknown
		return true
	case o.isRead(), errors.Is(err, errNotServing):
		return true
	default:
		o.outcome = model.Unknown
	}
	return false
}

// repeat sends an operation again that has an answer.
func (l *teller) repeat(t *task, o *operation) {
	results, err := l.send(t, o, l.c.trouble.timeout)
	switch {
	case err == nil && o.outcome == model.Succeeded && reflect.DeepEqual(results, o.results),
		errors.Is(err, api.ErrConditionFailed) && o.outcome == model.Refused:
		l.c.count(sameAnswers)
	case err == nil, errors.Is(err, api.ErrConditionFailed):
		l.c.violate(Repetition, "%v is repeated, and gets %+v, %v", o, results, err)
	}
}

// reserve reserves the keys of an operation for its ID.
func (l *teller) reserve(t *task, o *operation) {
	r := &operation{batch: api.Batch{ID: o.batch.ID}}
	for i := range o.steps {
		r.steps = append(r.steps, l.c.keys.on(o.steps[i].Cell, api.Command{Op: api.OpReserve}))
	}
	if _, err := l.send(t, r, l.c.trouble.timeout); err == nil {
		l.c.count(reservations)
	}
}

// useEverything reads and writes all keys in one transaction.
func (l *teller) useEverything(t *task) {
	u := l.c.keys
	for range 5 {
		o := &operation{unit: u}
		for cell := range u.keys {
			o.steps = append(o.steps, u.on(cell, api.Command{Op: api.OpIncrement, Delta: l.delta()}))
		}
		l.perform(t, o)
		if o.outcome == model.Succeeded {
			return
		}
	}
	l.c.violate(Release, "healed, but the keys cannot be written")
}

// sweep deletes expired values in the background, like package expiry.
func (c *cluster) sweep(t *task) {
	for c.trouble.expiring > 0 && !c.healing {
		t.delay(c.between(0, thinking))
		key := []byte(pick(c.world, c.keys.keys...))
		if n := c.parts[partitionOf(key)].leader(); n.up && n.items[string(command.UserKey(key))].Expired(n.expiryNow()) {
			c.count(expirations)
			c.spawn(n, func(t *task) { _ = t.deleteExpired(command.UserKey(key), c.now+c.trouble.timeout) }) // a later sweep retries
		}
	}
}
