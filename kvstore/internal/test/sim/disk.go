package sim

import (
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// This file is the disk of a simulated node: a log that a crash can tear, and a storage.

// Disk is what a node keeps across a crash: its log up to the last fsync, and
// its storage.
type Disk struct {
	Store string
	Log
	Storage Storage
	// Refused is the member whose copy on this disk must not be used, or the zero
	// value if the copy is good.
	Refused partition.Member
}

// Log has the entries above Base, and the commit LSN that the last one has recorded.
type Log struct {
	State   partition.State
	Base    partition.Position
	entries []partition.Entry
	commit  uint64
}

// Storage is the committed data, with the position of the last log entry that
// the data includes. Both are written together.
type Storage struct {
	At    partition.Position
	Items Items
}

// NewDisk returns an empty disk.
func NewDisk(store string) Disk { return Disk{Store: store, Storage: Storage{Items: Items{}}} }

// record applies the record with index i of a write to the disk. It reports
// whether there is such a record. The log writes each record completely or not
// at all.
func (d *Disk) record(w partition.Write, i int) (ok bool) {
	if w.HasReset {
		if i == 0 {
			d.Log = Log{State: d.State, Base: w.Reset}
			return true
		}
		i--
	}
	if w.HasState {
		if i == 0 {
			d.State = w.State
			return true
		}
		i--
	}
	if i >= len(w.Entries) {
		return false
	}
	e := w.Entries[i]
	d.entries = append(d.entries[:e.LSN-d.Base.LSN-1], e)
	d.commit = w.Commit
	return true
}

// Write applies all records of a write to the disk.
func (d *Disk) Write(w partition.Write) {
	for i := 0; d.record(w, i); i++ {
	}
}

// Tear applies only the first records of some writes to the disk. It simulates
// a crash that lost or tore the rest, which recovery cuts off.
func (d *Disk) Tear(writes []partition.Write, records int) {
	for _, w := range writes {
		for i := 0; records > 0 && d.record(w, i); i++ {
			records--
		}
	}
}

// Records returns the number of log records in writes.
func Records(writes []partition.Write) (n int) {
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

// Read returns a few entries from lsn on, or none if the log no longer has
// them.
func (d *Disk) Read(lsn uint64) []partition.Entry {
	if lsn <= d.Base.LSN || lsn > d.Base.LSN+uint64(len(d.entries)) {
		return nil
	}
	entries := d.entries[lsn-d.Base.LSN-1:]
	return slices.Clone(entries[:min(len(entries), 3)])
}

// Trim removes log entries below first, which the storage already includes.
func (d *Disk) Trim(first uint64) {
	if first <= d.Base.LSN+1 || first > d.Base.LSN+uint64(len(d.entries)) {
		return
	}
	n := first - 1 - d.Base.LSN
	d.Base = d.entries[n-1].Position()
	d.entries = slices.Clone(d.entries[n:])
}

// Recover returns what a process reads from the disk when it starts.
func (d *Disk) Recover() partition.Recovered {
	last := d.Base.LSN + uint64(len(d.entries))
	rec := partition.Recovered{State: d.State, Base: d.Base, Last: last, Applied: d.Storage.At, Commit: d.commit}
	for i, e := range d.entries {
		if i == 0 || d.entries[i-1].Epoch != e.Epoch {
			rec.Runs = append(rec.Runs, e.Position())
		}
	}
	if from := max(d.Storage.At.LSN, d.commit, d.Base.LSN) - d.Base.LSN; from < uint64(len(d.entries)) {
		rec.Uncommitted = slices.Clone(d.entries[from:])
	}
	return rec
}

// Clone returns a copy that later writes to s do not change.
func (s Storage) Clone() Storage { return Storage{s.At, maps.Clone(s.Items)} }

// Clone returns a copy that later writes to d do not change.
func (d *Disk) Clone() *Disk {
	copied := *d
	copied.entries = slices.Clone(d.entries)
	copied.Storage = d.Storage.Clone()
	return &copied
}

// End returns the last LSN of the log.
func (l *Log) End() uint64 { return l.Base.LSN + uint64(len(l.entries)) }

// End returns the last LSN that the disk has, in its log or in its storage.
func (d *Disk) End() uint64 { return max(d.Storage.At.LSN, d.Log.End()) }

// Holds reports whether the disk has the log through an entry, in its log or in
// its storage.
func (d *Disk) Holds(last partition.Position) bool {
	if d.Storage.At.LSN >= last.LSN {
		return true
	}
	i := last.LSN - d.Base.LSN - 1
	return i < uint64(len(d.entries)) && d.entries[i].Epoch == last.Epoch
}
