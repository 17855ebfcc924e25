package sim

import (
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// disk is what a node keeps across a crash: its log up to the last fsync, and
// its storage.
type disk struct {
	store string
	log
	storage storage
	// refused is the member whose copy on this disk must not be used, or the zero
	// value if the copy is good.
	refused partition.Member
}

// log has the entries above base, and the commit LSN that the last one has recorded.
type log struct {
	state   partition.State
	base    partition.Position
	entries []partition.Entry
	commit  uint64
}

// storage is the committed data, with the position of the last log entry that
// the data includes. Both are written together.
type storage struct {
	at    partition.Position
	items items
}

// items maps keys to their states.
type items map[string]command.Item

func newDisk(store string) disk { return disk{store: store, storage: storage{items: items{}}} }

// record applies the record with index i of a write to the disk. It reports
// whether there is such a record. The log writes each record completely or not
// at all.
func (d *disk) record(w partition.Write, i int) (ok bool) {
	if w.HasReset {
		if i == 0 {
			d.log = log{state: d.state, base: w.Reset}
			return true
		}
		i--
	}
	if w.HasState {
		if i == 0 {
			d.state = w.State
			return true
		}
		i--
	}
	if i >= len(w.Entries) {
		return false
	}
	e := w.Entries[i]
	d.entries, d.commit = append(d.entries[:e.LSN-d.base.LSN-1], e), w.Commit
	return true
}

// write applies all records of a write to the disk.
func (d *disk) write(w partition.Write) {
	for i := 0; d.record(w, i); i++ {
	}
}

// tear applies only the first records of some writes to the disk. It simulates
// a crash that lost or tore the rest, which recovery cuts off.
func (d *disk) tear(writes []partition.Write, records int) {
	for _, w := range writes {
		for i := 0; records > 0 && d.record(w, i); i++ {
			records--
		}
	}
}

// records returns the number of log records in writes.
func records(writes []partition.Write) (n int) {
	for _, w := range writes {
		n += len(w.Entries)
		if w.HasReset {
			n++
		}
		if w.HasState {
			n++
		}
	}
	return n
}

// read returns a few entries from lsn on, or none if the log no longer has
// them.
func (d *disk) read(lsn uint64) []partition.Entry {
	if lsn <= d.base.LSN || lsn > d.base.LSN+uint64(len(d.entries)) {
		return nil
	}
	entries := d.entries[lsn-d.base.LSN-1:]
	return slices.Clone(entries[:min(len(entries), 3)])
}

// trim removes log entries below first, which the storage already includes.
func (d *disk) trim(first uint64) {
	if first <= d.base.LSN+1 || first > d.base.LSN+uint64(len(d.entries)) {
		return
	}
	n := first - 1 - d.base.LSN
	d.base, d.entries = d.entries[n-1].Position(), slices.Clone(d.entries[n:])
}

// recover returns what a process reads from the disk when it starts.
func (d *disk) recover() partition.Recovered {
	last := d.base.LSN + uint64(len(d.entries))
	rec := partition.Recovered{State: d.state, Base: d.base, Last: last, Applied: d.storage.at, Commit: d.commit}
	for i, e := range d.entries {
		if i == 0 || d.entries[i-1].Epoch != e.Epoch {
			rec.Runs = append(rec.Runs, e.Position())
		}
	}
	if from := max(d.storage.at.LSN, d.commit, d.base.LSN) - d.base.LSN; from < uint64(len(d.entries)) {
		rec.Uncommitted = slices.Clone(d.entries[from:])
	}
	return rec
}

func (s storage) clone() storage { return storage{s.at, maps.Clone(s.items)} }
