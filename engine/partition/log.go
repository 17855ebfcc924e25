package partition

import (
	"slices"
	"sort"
)

// run is a sequence of entries of the same epoch, starting at LSN first.
type run struct{ epoch, first uint64 }

// history is the part of the log that a replica keeps in memory: the epoch of every
// entry above base, and the data of the most recent entries, the tail.
//
// Invariant: base.LSN < tailFirst() <= last+1
type history struct {
	// base is the position where the known log starts. The entry there is
	// committed. Nothing is known about older entries.
	base Position
	last uint64
	runs []run
	// tail holds the entries from tailFirst to last, and bytes is their total size.
	tail  []Entry
	bytes int
}

func (h *history) tailFirst() uint64 { return h.last + 1 - uint64(len(h.tail)) }

// epochAt returns the epoch of the entry at lsn. The caller ensures that base.LSN
// <= lsn <= last.
func (h *history) epochAt(lsn uint64) uint64 {
	if lsn <= h.base.LSN {
		return h.base.Epoch
	}
	i := sort.Search(len(h.runs), func(i int) bool { return h.runs[i].first > lsn })
	return h.runs[i-1].epoch
}

func (h *history) position(lsn uint64) Position { return Position{h.epochAt(lsn), lsn} }

func (h *history) lastPosition() Position { return h.position(h.last) }

// agreeable returns the highest position at or below p.LSN whose epoch is not above
// p.Epoch. That is the last entry that a log with p may have in common with this
// one. It returns base if there is no such entry above base.
func (h *history) agreeable(p Position) Position {
	lsn := min(p.LSN, h.last)
	for i := len(h.runs) - 1; i >= 0 && lsn > h.base.LSN; i-- {
		if h.runs[i].first > lsn {
			continue
		}
		if h.runs[i].epoch <= p.Epoch {
			return h.position(lsn)
		}
		lsn = h.runs[i].first - 1
	}
	return h.base
}

func (h *history) append(e Entry) {
	if n := len(h.runs); n == 0 || h.runs[n-1].epoch != e.Epoch {
		h.runs = append(h.runs, run{e.Epoch, e.LSN})
	}
	h.last = e.LSN
	h.tail = append(h.tail, e)
	h.bytes += e.size()
}

// newest returns the last n entries, which must be in the tail. They are never overwritten.
func (h *history) newest(n int) []Entry { return slices.Clip(h.tail[len(h.tail)-n:]) }

// truncate removes the entries from lsn on.
func (h *history) truncate(lsn uint64) {
	if lsn > h.last {
		return
	}
	keep := uint64(0)
	if first := h.tailFirst(); lsn > first {
		keep = lsn - first
	}
	for _, e := range h.tail[keep:] {
		h.bytes -= e.size()
	}
	// Callers may still hold slices of this array, so cap the tail: the next append
	// must not overwrite it.
	h.tail = h.tail[:keep:keep]
	h.last = lsn - 1
	for n := len(h.runs); n > 0 && h.runs[n-1].first >= lsn; n = len(h.runs) {
		h.runs = h.runs[:n-1]
	}
}

// forget drops the data of the entries through lsn from memory. Their epochs stay
// known.
func (h *history) forget(lsn uint64) {
	first := h.tailFirst()
	if lsn < first {
		return
	}
	n := min(lsn, h.last) - first + 1
	forgotten := 0
	for _, e := range h.tail[:n] {
		h.bytes -= e.size()
		forgotten += len(e.Data)
	}
	// Callers may still hold slices of this array, so leave it to the garbage
	// collector.
	if h.tail = h.tail[n:]; len(h.tail) == 0 {
		h.tail = nil
	} else if forgotten > lingerBytes {
		h.tail = slices.Clone(h.tail)
	}
}

// lingerBytes is how much data may stay in memory after forget. The array of the tail
// refers to forgotten entries until the tail outgrows it, which can take thousands of entries.
const lingerBytes = 2 << 20

// raiseBase drops everything that is known about the entries through lsn, except
// the epoch of the last one.
func (h *history) raiseBase(lsn uint64) {
	if lsn <= h.base.LSN {
		return
	}
	h.base = h.position(lsn)
	i := sort.Search(len(h.runs), func(i int) bool { return h.runs[i].first > lsn })
	if i > 0 {
		h.runs = h.runs[i-1:]
		h.runs[0].first = lsn + 1
		if h.last == lsn || len(h.runs) > 1 && h.runs[1].first == lsn+1 {
			h.runs = h.runs[1:]
		}
	}
	h.forget(lsn)
}

// reset empties the log. The next entry follows p.
func (h *history) reset(p Position) { *h = history{base: p, last: p.LSN} }

// entries returns the entries from lsn on, limited to maxBytes but at least one. It
// returns false if their data are no longer in memory.
func (h *history) entries(lsn uint64, maxBytes int) ([]Entry, bool) {
	first := h.tailFirst()
	if lsn < first {
		return nil, false
	}
	all := h.tail[lsn-first:]
	n, size := 0, 0
	for n < len(all) {
		size += all[n].size()
		if n > 0 && size > maxBytes {
			break
		}
		n++
	}
	return all[:n:n], true
}

func (e Entry) size() int { return len(e.Data) + entryOverhead }

// entryOverhead is the approximate size of an entry in memory without its data.
const entryOverhead = 24

// Holds reports whether the log has the entry at this position, or starts right after it.
func (r *Replica) Holds(p Position) bool {
	return p.LSN >= r.log.base.LSN && p.LSN <= r.log.last && r.log.epochAt(p.LSN) == p.Epoch
}

// Recent returns entries from lsn on, of up to maxBytes, if they are in memory.
func (r *Replica) Recent(lsn uint64, maxBytes int) []Entry {
	if lsn <= r.log.base.LSN || lsn > r.log.last {
		return nil
	}
	entries, _ := r.log.entries(lsn, maxBytes)
	return entries
}

// CommitPosition returns the position of the last entry that is known to be committed.
func (r *Replica) CommitPosition() Position { return r.log.position(r.commit) }
