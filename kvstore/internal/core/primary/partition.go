package primary

import (
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
)

// Partition is what the requests of one partition share on its primary. All of it is in memory,
// and the next primary starts without it. It is safe for concurrent use.
//
// Invariant: the committed keys with the pending writes on top are the state after the last entry
// of the log. So the owner calls [Partition.Committed] only after it has updated the keys.
type Partition struct {
	id       uint32
	latches  latches
	pending  execute.Pending
	absences *Absences
	// seed is the last seed of an evaluation, without its epoch.
	seed atomic.Uint64

	// table is that of the last epoch in which this node has served. loading guards its replacement.
	table   atomic.Pointer[txn.Table]
	loading sync.Mutex
}

// NewPartition returns the state for a partition. All partitions of a node share their absences.
// hash decides which keys share a latch, so clients must not be able to predict it.
func NewPartition(id uint32, absences *Absences, hash func(key []byte) uint64) *Partition {
	p := &Partition{
		id:       id,
		latches:  latches{hash: hash, held: map[latch][]Waker{}},
		absences: absences,
	}
	p.seed.Store(hash(binary.BigEndian.AppendUint32(nil, id)))
	return p
}

// nextSeed returns a [command.Time.Seed]. The epoch keeps it new if the node loses the partition and gets it again.
func (p *Partition) nextSeed(epoch uint64) uint64 { return p.seed.Add(1) + epoch<<40 }

// Committed records that the committed keys now have the writes through lsn.
func (p *Partition) Committed(lsn uint64) { p.pending.Committed(lsn) }

// Deposed records that this node is no longer the primary. The next one decides which of the
// pending writes are committed.
func (p *Partition) Deposed() { p.pending.Clear() }

// Loaded returns the table of the transactions in an epoch, or nil if no request has needed it yet.
func (p *Partition) Loaded(epoch uint64) *txn.Table {
	table := p.table.Load()
	if table == nil || table.Epoch() != epoch {
		return nil
	}
	return table
}

// Transactions returns the table of an epoch in which this node serves. The first call in each
// epoch reads it from the committed keys.
func (p *Partition) Transactions(env *Env, epoch uint64) (*txn.Table, error) {
	if epoch == 0 {
		return nil, ErrNotServing
	}
	if table := p.Loaded(epoch); table != nil {
		return table, nil
	}

	env.Task.Leave()
	defer env.Task.Return()
	p.loading.Lock()
	defer p.loading.Unlock()
	if env.Log.Serving() != epoch {
		return nil, ErrNotServing
	}
	if table := p.Loaded(epoch); table != nil {
		return table, nil
	}
	table := txn.NewTable(p.id, epoch)
	intentsErr := env.Keys.Each(txn.IntentSpace, table.Load)
	decisionsErr := env.Keys.Each(txn.DecisionSpace, table.Load)
	if err := errors.Join(intentsErr, decisionsErr); err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "partition-%d: read its transactions: %v", p.id, err)
	}
	p.table.Store(table)
	return table, nil
}
