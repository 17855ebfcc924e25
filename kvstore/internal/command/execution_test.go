package command_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// primary executes batches in order, and commits them when the test says so.
type primary struct {
	t         *testing.T
	clock     uint64
	pending   command.Pending
	log       [][]effect.Effect
	committed map[string]command.Item
}

func newPrimary(t *testing.T) *primary {
	return &primary{t: t, clock: 1000, committed: map[string]command.Item{}}
}

func (p *primary) Item(key []byte, _ command.Want) (command.Item, error) {
	return p.committed[string(key)], nil
}

func (*primary) Absence([]byte) string { return "" }

func evaluate(p *command.Pending, b api.Batch, clock uint64, committed command.Source) (command.Execution, error) {
	var r command.Request
	if err := r.Parse(message.FromBatch(b), nil); err != nil {
		return command.Execution{}, err
	}
	return new(command.Evaluator).Evaluate(new(r.Plan()), command.Time{Clock: clock}, p, committed, nil)
}

func (p *primary) execute(b api.Batch) command.Execution {
	p.t.Helper()
	x, err := evaluate(&p.pending, b, p.clock, p)
	if err != nil {
		p.t.Fatal(err)
	}
	if len(x.Effects()) > 0 {
		p.log = append(p.log, x.Effects())
		p.pending.Appended(&x, partition.Position{Epoch: 1, LSN: uint64(len(p.log))})
	}
	return x
}

func (p *primary) commit(lsn uint64) {
	for _, o := range p.log[lsn-1] {
		p.committed[string(o.Key)] = command.ItemOf(o, partition.Position{Epoch: 1, LSN: lsn})
	}
	p.pending.Committed(lsn)
}

func batch(c api.Command) api.Batch {
	c.Key = []byte("k")
	return api.Batch{Commands: []api.Command{c}}
}

func TestAnswersWaitForCommits(t *testing.T) {
	set := batch(api.Command{Op: api.OpSet, Value: []byte("v")})
	setIfAbsent := batch(api.Command{Op: api.OpSet, Value: []byte("v"), If: api.IfAbsent})
	identified := batch(api.Command{Op: api.OpIncrement, Delta: 1})
	identified.ID = &api.RequestID{Client: "c", Seq: 1}
	get := batch(api.Command{Op: api.OpGet})
	for name, tt := range map[string]struct {
		first, then api.Batch
		committed   bool
		placed      bool
		after       uint64
		read        bool
		err         error
	}{
		"a write waits for its own entry":                            {first: get, then: set, after: 1},
		"a write that saw a pending one waits for its own":           {first: set, then: batch(api.Command{Op: api.OpAppend, Value: []byte("+")}), after: 2},
		"a read of one key comes before a pending write":             {first: set, then: get, read: true},
		"a read waits for a write that a pipeline has passed":        {first: set, placed: true, then: get, after: 1, read: true},
		"a read of several keys waits for a pending write":           {first: set, then: api.Batch{Commands: slices.Repeat(get.Commands, 2)}, after: 1, read: true},
		"a read of a committed value waits for nothing":              {first: set, committed: true, then: get, read: true},
		"a failed condition waits for the pending value that it saw": {first: set, then: setIfAbsent, after: 1, read: true, err: api.ErrConditionFailed},
		"a failed condition on a committed value is a read":          {first: set, committed: true, then: setIfAbsent, read: true, err: api.ErrConditionFailed},
		"a repetition waits for the pending first":                   {first: identified, then: identified, after: 1, read: true},
		"a repetition of a committed request is a read":              {first: identified, committed: true, then: identified, read: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPrimary(t)
			p.execute(tt.first)
			if tt.committed {
				p.commit(1)
			}
			if tt.placed {
				p.pending.Placed(1)
			}
			x := p.execute(tt.then)
			if x.After != tt.after || x.IsRead() != tt.read || x.OutcomeUnknown() == tt.read {
				t.Errorf("after %d, read %t, unknown %t", x.After, x.IsRead(), x.OutcomeUnknown())
			}
			if _, err := x.Answer(); !errors.Is(err, tt.err) {
				t.Errorf("answer: %v", err)
			}
		})
	}
}

// Some entries only delete expired items or store a refusal. If the caller
// stops waiting for such an entry, the outcome is still certain: the batch was
// not executed.
func TestCertainOutcomes(t *testing.T) {
	expiring := batch(api.Command{Op: api.OpSet, Value: []byte("v"), TTL: 1})
	present := batch(api.Command{Op: api.OpSet, If: api.IfPresent})
	identified := present
	identified.ID = &api.RequestID{Client: "c", Seq: 1}
	for name, tt := range map[string]struct {
		clock   uint64
		batch   api.Batch
		unknown bool
	}{
		"a read of an expired value":           {clock: 2000, batch: batch(api.Command{Op: api.OpGet})},
		"a condition on an expired value":      {clock: 2000, batch: present},
		"a refusal that is remembered":         {clock: 2000, batch: identified},
		"a write in place of an expired value": {clock: 2000, batch: batch(api.Command{Op: api.OpIncrement}), unknown: true},
		"a write":                              {clock: 1000, batch: batch(api.Command{Op: api.OpDelete}), unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPrimary(t)
			p.execute(expiring)
			p.commit(1)
			p.clock = tt.clock
			x := p.execute(tt.batch)
			if x.After != 2 || x.IsRead() || x.OutcomeUnknown() != tt.unknown {
				t.Errorf("after %d, read %t, unknown %t", x.After, x.IsRead(), x.OutcomeUnknown())
			}
		})
	}
}

func TestReadOfAnExpiredValueKeepsAPendingWrite(t *testing.T) {
	p := newPrimary(t)
	p.execute(batch(api.Command{Op: api.OpSet, Value: []byte("old"), TTL: 1}))
	p.commit(1)
	p.execute(batch(api.Command{Op: api.OpSet, Value: []byte("new")}))
	p.clock += 2
	x := p.execute(batch(api.Command{Op: api.OpGet}))
	if r, _ := x.Answer(); !x.IsRead() || x.After != 2 || string(r[0].Result.Value) != "new" {
		t.Errorf("read %t, after %d: %+v", x.IsRead(), x.After, r[0].Result)
	}
}

func TestEvaluationIsOutdatedWhenItsValueExpires(t *testing.T) {
	p := newPrimary(t)
	p.execute(batch(api.Command{Op: api.OpSet, Value: []byte("v"), TTL: 5}))
	if x := p.execute(batch(api.Command{Op: api.OpExpire, TTL: 100})); x.Outdated(p.clock+4) || !x.Outdated(p.clock+5) {
		t.Error("the expiry of the value that was seen does not decide")
	}
}

func TestPendingWritesAreRemoved(t *testing.T) {
	p := newPrimary(t)
	get := batch(api.Command{Op: api.OpGet})
	for range 3 {
		p.execute(batch(api.Command{Op: api.OpIncrement, Delta: 1}))
	}
	p.commit(1)
	p.commit(2)
	p.pending.Placed(3)
	if x := p.execute(get); x.After != 3 {
		t.Errorf("with one write pending a read waits for %d", x.After)
	}
	p.pending.Clear()
	x := p.execute(get)
	if r, err := x.Answer(); err != nil || string(r[0].Result.Value) != "2" || x.After != 0 {
		t.Errorf("after the role ended: %+v, %v, after %d", r, err, x.After)
	}
}

var errTest = errors.New("cannot be read")

type unreadable struct{ command.Source }

func (unreadable) Item([]byte, command.Want) (command.Item, error) { return command.Item{}, errTest }

func TestUnreadableStateFailsTheBatch(t *testing.T) {
	var p command.Pending
	if _, err := evaluate(&p, batch(api.Command{Op: api.OpGet}), 1, unreadable{}); !errors.Is(err, errTest) {
		t.Errorf("%v", err)
	}
}
