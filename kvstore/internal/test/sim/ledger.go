package sim

import (
	"bytes"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// ledger has every entry that any replica has committed. The entry with LSN n
// has the index n-1.
type ledger []committed

type committed struct {
	partition.Entry
	// when is the time of the first commit.
	when    time.Duration
	clock   uint64
	effects []KeyState
}

// commits records that a node has committed an entry. The entry must be the one
// that all other nodes commit at that LSN.
func (w *world) commits(n *node, e partition.Entry) *committed {
	i := int(e.LSN) - 1
	switch {
	case i > len(w.ledger):
		w.violate(Agreement, "%s commits lsn %d, the end is %d", n.name, e.LSN, len(w.ledger))
	case i == len(w.ledger):
		w.ledger = append(w.ledger, w.decode(n, e))
		w.checkCopies(n)
	case w.ledger[i].Epoch != e.Epoch || !bytes.Equal(w.ledger[i].Data, e.Data):
		w.violate(Agreement, "%s commits %d.%d %q, where %d.%d %q was committed", n.name, e.Epoch, e.LSN, e.Data, w.ledger[i].Epoch, w.ledger[i].LSN, w.ledger[i].Data)
	}
	return &w.ledger[i]
}

func (w *world) decode(n *node, e partition.Entry) committed {
	decoded, err := effect.Decode(e.Data)
	if err != nil {
		w.violate(Agreement, "%s commits %d.%d: %v", n.name, e.Epoch, e.LSN, err)
	}
	c := committed{Entry: e, when: w.now, clock: decoded.Clock, effects: make([]KeyState, len(decoded.Effects))}
	for i, o := range decoded.Effects {
		c.effects[i] = KeyState{Key: string(o.Key), Item: command.ItemOf(o, e.Position())}
	}
	return c
}

// hasAny reports whether any of the entries has been committed.
func (l ledger) hasAny(entries []partition.Position) bool {
	return slices.ContainsFunc(entries, l.has)
}

func (l ledger) has(p partition.Position) bool {
	return p.LSN <= uint64(len(l)) && l[p.LSN-1].Epoch == p.Epoch
}

// state returns the items that each replica must hold after it has applied the
// whole ledger.
func (l ledger) state() Items {
	all := Items{}
	for i := range l {
		all.Take(l[i].effects)
	}
	return all
}

// end returns the position of the last entry, or zero.
func (l ledger) end() partition.Position {
	if len(l) == 0 {
		return partition.Position{}
	}
	return l[len(l)-1].Position()
}
