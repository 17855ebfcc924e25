package workload

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// client runs one operation after another. Its fields belong to one goroutine.
type client struct {
	*load
	id     int
	pcg    *rand.PCG
	random *rand.Rand
	// served is the total time for which operations were in flight.
	served time.Duration
	// wrote is when a write of this client last succeeded, or else when it began. ended is when its
	// last operation ended.
	wrote, ended time.Time
	gap          time.Duration
}

func (l *load) newClients() []*client {
	clients := make([]*client, l.Clients)
	for id := range clients {
		pcg := rand.NewPCG(0, 0)
		clients[id] = &client{load: l, id: id, pcg: pcg, random: rand.New(pcg)}
	}
	return clients
}

// do executes operation i of the load, which was due at intended.
func (c *client) do(ctx context.Context, i uint64, intended time.Time) target.Outcome {
	c.pcg.Seed(c.Seed, scatter(i))
	operation := c.Mix.choose(c.random.Float64())
	begun := time.Now()
	var err error
	switch operation {
	case Read:
		err = c.read(ctx, c.existing())
	case Update:
		err = c.write(ctx, c.existing())
	case Insert:
		err = c.insert(ctx)
	case ReadScan:
		err = c.scan(ctx)
	default:
		number := c.existing()
		if err = c.read(ctx, number); err == nil {
			err = c.write(ctx, number)
		}
	}
	now := time.Now()
	c.served += now.Sub(begun)
	outcome := c.recorder.record(c.id, operation, now.Sub(intended), err)
	if operation.writes() && err == nil {
		c.gap = max(c.gap, now.Sub(c.wrote))
		c.wrote = now
	}
	return outcome
}

// existing returns the number of a random key that has been inserted.
func (c *client) existing() uint64 { return c.chooser.choose(c.random, c.keys.inserted.Load()) }

func (c *client) write(ctx context.Context, number uint64) error {
	return c.load.write(ctx, c.keys.at(number), c.ValueSize.choose(c.random))
}

func (c *client) insert(ctx context.Context) error {
	number := c.keys.add()
	err := c.write(ctx, number)
	if target.OutcomeOf(err) != target.Failed {
		c.keys.inserted.Add(1)
	}
	return err
}

func (c *client) read(ctx context.Context, number uint64) error {
	return c.load.read(ctx, c.keys.at(number), Stale)
}

// scan reads keys with consecutive numbers.
func (c *client) scan(ctx context.Context) error {
	first, inserted := c.existing(), c.keys.inserted.Load()
	n := min(1+c.random.Uint64N(longestScan), inserted-first)
	op := target.Op{Kind: target.MGet}
	ledgers := make([]*ledger, n)
	began := make([]uint64, n)
	for i := range ledgers {
		ledgers[i] = c.keys.at(first + uint64(i))
		began[i] = ledgers[i].beginRead()
		op.Ops = append(op.Ops, target.Op{Kind: target.Get, Key: ledgers[i].name})
	}
	if c.store.Supports(target.Scan) {
		op = target.Op{Kind: target.Scan, Prefix: keyPrefix(c.keys.run), Key: ledgers[0].name, Limit: int(n)}
	}
	r, err := c.store.Do(ctx, op)
	if op.Kind == target.Scan {
		r = arrange(ledgers, r)
	}
	for i, l := range ledgers {
		if err != nil || i >= len(r.Results) {
			l.giveUpRead(began[i])
			continue
		}
		c.recorder.convict(l.endRead(began[i], r.Results[i].Value, r.Results[i].Found, Stale))
	}
	return err
}

// arrange puts the results of a scan into the order of the keys. A key that the
// scan did not find gets an empty result.
func arrange(ledgers []*ledger, r target.Result) target.Result {
	arranged := target.Result{Results: make([]target.Result, len(ledgers))}
	for _, found := range r.Results {
		name, _, err := decodeValue(found.Value)
		for i, l := range ledgers {
			if err == nil && name == l.name {
				arranged.Results[i] = found
			}
		}
	}
	return arranged
}

// keys has all keys of a load, by number. It is safe for concurrent use.
type keys struct {
	run string
	mu  sync.RWMutex
	all []*ledger
	// inserted is the number of keys that have been written. These are
	// approximately the first ones, because inserts can end in any order.
	inserted atomic.Uint64
}

func newKeys(run string, n int) *keys {
	k := &keys{run: run}
	for range n {
		k.add()
	}
	return k
}

// add creates a key and returns its number.
func (k *keys) add() uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	number := uint64(len(k.all))
	k.all = append(k.all, &ledger{name: numberedKey(k.run, number)})
	return number
}

func (k *keys) at(number uint64) *ledger {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.all[number]
}

func (k *keys) len() uint64 {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return uint64(len(k.all))
}
