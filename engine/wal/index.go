package wal

import (
	"sort"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// location is the place of an entry's record in the log, and the seed of its CRC.
type location struct {
	segment, offset, length, seed uint32
}

// Run is a sequence of entries of the same epoch. It starts at LSN First and ends
// before First of the next run.
type Run struct{ Epoch, First uint64 }

// index is the log's state of one partition, in memory.
//
// Invariant: base.LSN <= applied <= last().LSN
type index struct {
	state []byte
	// base is the position before the first entry that the log holds.
	base partition.Position
	// runs are the epochs of the entries, and where their locations: where[i]
	// belongs to the entry base.LSN+1+i.
	runs  []Run
	where []location
	// commit is the Commit of the last entry.
	commit uint64
	// applied is the LSN through which entries are not needed for recovery.
	applied uint64
	pins    map[*pin]struct{}
}

type pin struct{ lsn uint64 }

func (x *index) last() partition.Position {
	if len(x.where) == 0 {
		return x.base
	}
	return partition.Position{Epoch: x.runs[len(x.runs)-1].Epoch, LSN: x.base.LSN + uint64(len(x.where))}
}

// epoch returns the epoch of the entry at lsn, which must be base or an entry that
// the log holds.
func (x *index) epoch(lsn uint64) uint64 {
	if lsn == x.base.LSN {
		return x.base.Epoch
	}
	i := sort.Search(len(x.runs), func(i int) bool { return x.runs[i].First > lsn })
	return x.runs[i-1].Epoch
}

// put makes pos the last entry and drops the entries from pos.LSN on. The LSN must
// be above the base, and at most one above the last entry.
func (x *index) put(pos partition.Position, at location) {
	x.where = append(x.where[:pos.LSN-x.base.LSN-1], at)
	for len(x.runs) > 0 && x.runs[len(x.runs)-1].First >= pos.LSN {
		x.runs = x.runs[:len(x.runs)-1]
	}
	if len(x.runs) == 0 || x.runs[len(x.runs)-1].Epoch != pos.Epoch {
		x.runs = append(x.runs, Run{pos.Epoch, pos.LSN})
	}
}

func (x *index) reset(base partition.Position) {
	x.base, x.runs, x.where, x.commit, x.applied = base, nil, nil, 0, base.LSN
}

// heldIn returns the number of entries in segments up to seq. Entries with higher
// LSNs are always at later locations, because an entry that replaces another one
// also drops all entries above it.
func (x *index) heldIn(seq uint32) int {
	return sort.Search(len(x.where), func(i int) bool { return x.where[i].segment > seq })
}

// forget drops the first n entries.
func (x *index) forget(n int) {
	if n == 0 {
		return
	}
	lsn := x.base.LSN + uint64(n)
	x.base = partition.Position{Epoch: x.epoch(lsn), LSN: lsn}
	x.where = x.where[n:]
	for len(x.runs) > 1 && x.runs[1].First <= lsn+1 {
		x.runs = x.runs[1:]
	}
	if len(x.where) == 0 {
		x.runs = nil
	} else {
		x.runs[0].First = max(x.runs[0].First, lsn+1)
	}
}

// needed returns the LSN above which all entries must be kept.
func (x *index) needed() uint64 {
	lsn := x.applied
	for p := range x.pins {
		lsn = min(lsn, p.lsn)
	}
	return lsn
}

// blank reports whether the disk need not remember anything of the partition.
func (x *index) blank() bool {
	return len(x.state) == 0 && x.base == (partition.Position{}) && len(x.where) == 0
}
