package check

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Load runs operations on a store and records them.
type Load struct {
	cfg    LoadConfig
	target target.Target
	record *Recorder
	units  []*units // of each workload

	witnesses []witness
}

// NewLoad returns a load that has not begun. It returns an error only if the
// configuration is invalid.
func NewLoad(cfg LoadConfig, t target.Target, r *Recorder) (*Load, error) {
	if err := cfg.Validate(t); err != nil {
		return nil, err
	}
	l := &Load{cfg: cfg, target: t, record: r, witnesses: newWitnesses(cfg.Witnesses)}
	for _, name := range cfg.Workloads {
		w, _ := workloadOf(name)
		l.units = append(l.units, newUnits(w, cfg))
	}
	return l, nil
}

// Run runs operations until ctx ends, and then waits for those in flight.
func (l *Load) Run(ctx context.Context) {
	// Transactions are slower and use only some keys of a unit, so they need more clients to collide.
	shares := slices.Clone(l.units)
	for _, us := range l.units {
		if us.workload.partitions > 0 {
			shares = append(shares, us)
		}
	}
	clients := make([]*recordingClient, l.cfg.Clients)
	for i := range clients {
		clients[i] = &recordingClient{load: l, units: shares[i%len(shares)], rng: rand.New(rand.NewPCG(l.cfg.Seed, uint64(i)))}
		clients[i].renew()
	}
	var witnesses sync.WaitGroup
	for _, w := range l.witnesses {
		witnesses.Go(func() { w.run(ctx, l.record) })
	}
	timing.Repeat(ctx, len(clients), func(i int) {
		l.pause(ctx, clients[i].rng)
		if ctx.Err() == nil {
			clients[i].operate(ctx)
		}
	})
	witnesses.Wait()
}

// pause waits until a client may begin its next operation, or until ctx ends.
func (l *Load) pause(ctx context.Context, rng *rand.Rand) {
	switch {
	case l.cfg.Pause != nil:
		l.cfg.Pause(ctx, rng)
	case l.cfg.Think > 0:
		_ = sleep.For(ctx, time.Duration(rng.Int64N(int64(2*l.cfg.Think))))
	}
}

// ReadBack reads everything that may have been written, and returns how many
// units it could not read. It retries each read until there is an answer or ctx
// ends. Call it after Run has returned and the store has recovered.
func (l *Load) ReadBack(ctx context.Context) (unread int) {
	var reads []target.Op
	for _, us := range l.units {
		for _, u := range us.used() {
			reads = append(reads, us.workload.last(u))
		}
	}
	var answered atomic.Int64
	_ = timing.Each(ctx, l.cfg.Clients, len(reads), func(ctx context.Context, _, i int) error {
		if l.readUnit(ctx, reads[i]) {
			answered.Add(1)
		}
		return nil
	})
	return len(reads) - int(answered.Load())
}

const readAgainAfter = 20 * time.Millisecond

func (l *Load) readUnit(ctx context.Context, op target.Op) bool {
	client := l.record.NewClient()
	for ctx.Err() == nil {
		o := Operation{Client: client, Op: op, Final: true}
		if do(ctx, l.target, l.record, &o); o.Outcome == target.OK {
			l.record.Add(&o)
			return true
		}
		_ = sleep.For(ctx, readAgainAfter)
	}
	return false
}

// do executes an operation and stores its result and outcome in o.
func do(ctx context.Context, store target.Target, record *Recorder, o *Operation) {
	var err error
	o.Call = record.Now()
	o.Result, err = store.Do(ctx, o.Op)
	o.Return = record.Now()
	if o.Outcome = target.OutcomeOf(err); o.Outcome == target.Unknown {
		o.Return = Forever
	}
	if err != nil {
		o.Err = err.Error()
	}
}

// recordingClient runs one operation after another. It takes a new ID after an operation
// of unknown outcome.
type recordingClient struct {
	load   *Load
	units  *units
	rng    *rand.Rand
	id     int
	values int
	// seen has the last known values of some keys.
	seen map[string]seen
}

type seen struct {
	value   []byte
	version string
}

// renew gives the client a new ID. The last operation of the old ID may still
// take effect, so that ID must not be used again.
func (c *recordingClient) renew() {
	c.id, c.values, c.seen = c.load.record.NewClient(), 0, map[string]seen{}
}

const remembered = 64

func (c *recordingClient) operate(ctx context.Context) {
	u := c.units.take(c.rng)
	o := c.units.workload.next(c, u)
	o.Client = c.id
	do(context.WithoutCancel(ctx), c.load.target, c.load.record, &o)
	c.units.give(u, o.Outcome)
	c.load.record.Add(&o)
	if o.Outcome == target.Unknown {
		c.renew()
		return
	}
	if o.Outcome == target.OK && !o.Op.IsRead() {
		c.load.callWitnesses(c.units.workload.last(u), c.rng)
	}
	c.learn(&o)
}

// learn remembers values with their versions, for a later compare-and-set.
func (c *recordingClient) learn(o *Operation) {
	if o.Outcome != target.OK {
		return
	}
	if len(c.seen) >= remembered {
		clear(c.seen)
	}
	for i, step := range o.Steps() {
		r := o.Answer(i)
		if !step.IsRead() {
			r.Value = step.Value
		}
		if r.Version == "" || step.Kind == target.Delete {
			delete(c.seen, step.Key)
		} else {
			c.seen[step.Key] = seen{r.Value, r.Version}
		}
	}
}
