package execute

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// Partition is what the requests of one partition share on its primary: the latches, the pending
// writes, and the table of transactions. A pending write is one that is in the log but not
// committed yet. All of this is in memory, and the next primary starts without it. It is safe for
// concurrent use.
//
// Invariant: the committed keys with the pending writes on top are the state after the last entry
// of the log. So the replica calls [Partition.Committed] only after it has updated the committed
// keys.
type Partition struct {
	id       uint32
	latches  latches
	pending  command.Pending
	absences *Absences
	// seed is the counter from which [Partition.nextSeed] makes the seeds for random commands such
	// as SPOP.
	seed atomic.Uint64

	// table has the transactions that hold locks in this partition, for the last epoch in which
	// this node was its primary. loading lets only one request read the table of a new epoch.
	table   atomic.Pointer[txn.Table]
	loading sync.Mutex
}

// NewPartition returns the state for a partition. All partitions of a node get the same [Absences],
// so that its memory is bounded for the node. hash decides which keys share a [latch]. Clients must
// not be able to predict it, or they could make unrelated keys wait for each other.
func NewPartition(id uint32, absences *Absences, hash func(key []byte) uint64) *Partition {
	p := &Partition{
		id:       id,
		latches:  latches{hash: hash, held: map[latch]heldLatch{}},
		absences: absences,
	}
	p.seed.Store(hash(binary.BigEndian.AppendUint32(nil, id)))
	return p
}

// nextSeed returns the seed for the random numbers of one evaluation, see [command.Time.Seed]. The
// counter starts again if the node loses the partition and later gets it back. Adding the epoch
// keeps the seeds from repeating then.
func (p *Partition) nextSeed(epoch uint64) uint64 { return p.seed.Add(1) + epoch<<40 }

// Committed drops the pending writes of the entries through lsn. The caller has already added these
// writes to the committed keys.
func (p *Partition) Committed(lsn uint64) { p.pending.Committed(lsn) }

// Deposed records that this node is no longer the primary, and drops all pending writes. The next
// primary decides which of their entries are committed.
func (p *Partition) Deposed() { p.pending.Clear() }

// Loaded is like [Partition.Transactions], but never reads from the disk. It returns nil if no
// request has loaded the table in this epoch yet.
func (p *Partition) Loaded(epoch uint64) *txn.Table {
	table := p.table.Load()
	if table == nil || table.Epoch() != epoch {
		return nil
	}
	return table
}

// Transactions returns the table of the transactions across partitions that this partition takes
// part in. epoch is the one in which this node is the primary. The first call in each epoch builds
// the table from the records that transactions keep among the committed keys. That is how a new
// primary learns which keys are locked.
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
	for _, space := range txn.Spaces {
		if err := env.Keys.Each(space, table.Load); err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "partition-%d: read its transactions: %v", p.id, err)
		}
	}
	p.table.Store(table)
	return table, nil
}
