package execute

import (
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
)

// Pending holds the writes that the primary has appended and that are not
// committed yet. Later batches are evaluated against them, but clients do not
// see them before they are committed. The zero value is empty. It is not safe
// for concurrent use.
type Pending struct {
	keys map[string]pendingWrite
	// order lists the writes in log order.
	order []pendingKey
}

type pendingWrite struct {
	op op.Op
	at partition.Position
}

// item returns the state of the key after the write.
func (w pendingWrite) item() command.Item { return command.ItemOf(w.op, w.at) }

type pendingKey struct {
	lsn uint64
	key string
}

func (p *Pending) add(at partition.Position, ops []op.Op) {
	if p.keys == nil {
		p.keys = map[string]pendingWrite{}
	}
	for _, o := range ops {
		key := string(o.Key)
		p.keys[key] = pendingWrite{o, at}
		p.order = append(p.order, pendingKey{at.LSN, key})
	}
}

// Committed removes the writes through lsn, because the committed state now
// contains them.
func (p *Pending) Committed(lsn uint64) {
	n := 0
	for ; n < len(p.order) && p.order[n].lsn <= lsn; n++ {
		if k := p.order[n]; p.keys[k.key].at.LSN == k.lsn {
			delete(p.keys, k.key)
		}
	}
	if p.order = p.order[n:]; len(p.order) == 0 {
		p.order = nil
	}
}

// Clear removes all writes. The caller uses it when the primary role ends,
// because the next primary decides which of them are committed.
func (p *Pending) Clear() { p.keys, p.order = nil, nil }
