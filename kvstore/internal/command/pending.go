package command

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Pending holds the writes that the primary has appended and that are not
// committed yet. Later batches are evaluated against them, but clients do not
// see them before they are committed. The zero value is empty. It is safe
// for concurrent use.
type Pending struct {
	mu   sync.Mutex
	keys map[string]pendingWrite
	// order lists the writes in log order.
	order []pendingKey
	// placed is the highest LSN that was passed to Placed.
	placed uint64
	// grown is set if keys has had more than keptKeys entries.
	grown bool
}

// keptKeys is the size above which an empty map is dropped. A Go map never shrinks, so a restore would
// otherwise leave a large one in each partition.
const keptKeys = 256

type pendingWrite struct {
	effect effect.Effect
	at     partition.Position
}

type pendingKey struct {
	lsn uint64
	key string
}

func (p *Pending) add(at partition.Position, effects []effect.Effect) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.keys == nil {
		p.keys = make(map[string]pendingWrite, len(effects))
	}
	for _, o := range effects {
		key := string(o.Key)
		p.keys[key] = pendingWrite{o, at}
		p.order = append(p.order, pendingKey{at.LSN, key})
	}
	p.grown = p.grown || len(p.keys) > keptKeys
}

// last returns the last pending write of a key. placed is set if all reads must see it.
func (p *Pending) last(key []byte) (w pendingWrite, pending, placed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w, pending = p.keys[string(key)]
	return w, pending, pending && p.hasPlaced()
}

// HasPlaced reports whether all reads must see the pending writes: see [Pending.Placed].
func (p *Pending) HasPlaced() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasPlaced()
}

func (p *Pending) hasPlaced() bool { return len(p.order) > 0 && p.order[0].lsn <= p.placed }

// Placed records that a pipeline goes on before the entry at lsn is committed. A client that sees a
// later command of the pipeline must see that entry too. So until the commit, every read sees the
// pending writes and waits for them.
func (p *Pending) Placed(lsn uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.placed = max(p.placed, lsn)
}

// Committed removes the writes through lsn, because the committed state now
// contains them.
func (p *Pending) Committed(lsn uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for ; n < len(p.order) && p.order[n].lsn <= lsn; n++ {
		if k := p.order[n]; p.keys[k.key].at.LSN == k.lsn {
			delete(p.keys, k.key)
		}
	}
	p.order = partition.DropFirst(p.order, n)
	if p.grown && len(p.keys) == 0 {
		p.keys = nil
		p.grown = false
	}
}

// Clear removes all writes. The caller uses it when the primary role ends,
// because the next primary decides which of them are committed.
func (p *Pending) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys, p.order, p.placed = nil, nil, 0
}
