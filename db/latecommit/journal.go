package latecommit

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/skshohagmiah/clusterkit/db/internal/journal"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	fileName = "clusterkit-stores.log"
	// retryInterval is the pause after the file has failed.
	retryInterval = 10 * time.Second
	// syncInterval is the pause between two checks of [Guard.KeepSyncing].
	syncInterval = 500 * time.Millisecond
)

// Journal is the file in which a [Guard] keeps its state. A write normally costs two appends and no
// fsync, so the calls in flight survive the death of the process, but only slow ones a power failure.
//
// An outdated file could hide a valid item. So the file is deleted when an append fails, and the
// guard continues in memory.
type Journal struct {
	// Context ends when the node stops, and with it all writes to Dir.
	Context context.Context
	Dir     string
	// Volatile is set if the storage does not outlive the process. No file is written then.
	Volatile bool
	Log      *slog.Logger

	// file is nil before the first record, and after a failure.
	file     *journal.File
	failedAt time.Time
}

// record begins a call if it has Writes. Otherwise it ends that call, if any, and changes keys.
type record struct {
	Call    uint64
	Writes  []write
	Changes []change
	Delete  *deleteRecord
}

// deleteRecord says until when a Storage.Delete of a partition may commit.
type deleteRecord struct {
	Partition string
	Until     time.Time
}

// Fields implements [journal.Record].
func (r *record) Fields(codec *journal.Codec) {
	codec.Uint(&r.Call)
	journal.List(&r.Writes, codec, (*write).fields)
	journal.List(&r.Changes, codec, (*change).fields)
	journal.Optional(&r.Delete, codec, (*deleteRecord).fields)
}

func (w *write) fields(codec *journal.Codec) {
	journal.Bytes(&w.Partition, codec)
	journal.Bytes(&w.Key, codec)
	codec.Versions(&w.Version)
	codec.Bools(&w.Deleted)
}

func (c *change) fields(codec *journal.Codec) {
	journal.Bytes(&c.Partition, codec)
	journal.Bytes(&c.Key, codec)
	codec.Versions(&c.Doubt.First, &c.Doubt.Last, &c.Doubt.Stored, &c.Doubt.Floor)
	codec.Bools(&c.Doubt.Deletes, &c.Doubt.Interrupted)
	codec.Time(&c.Doubt.FailedAt)
}

func (d *deleteRecord) fields(codec *journal.Codec) {
	journal.Bytes(&d.Partition, codec)
	codec.Time(&d.Until)
}

// snapshot returns the records that restore the current state. g.changing is held.
func (g *Guard) snapshot() (records []journal.Record) {
	for partitionID, d := range g.deletes {
		records = append(records, &record{Delete: &deleteRecord{partitionID, d.until}})
	}
	for call, writes := range g.inFlight {
		records = append(records, &record{Call: call, Writes: writes})
	}
	for partitionID, byKey := range g.doubts {
		for key, doubt := range byKey {
			records = append(records, &record{Changes: []change{{partitionID, key, doubt}}})
		}
	}
	return records
}

// replay restores the state of the last process.
func (g *Guard) replay(records []record) {
	for _, r := range records {
		g.apply(r)
	}
	for call, writes := range g.inFlight {
		ended := record{Call: call}
		for _, w := range writes {
			doubt, _ := g.Lookup(w.Partition, w.Key)
			ended.Changes = append(ended.Changes, change{w.Partition, w.Key, doubt.afterFailure(w, true)})
		}
		g.apply(ended)
	}
}

// KeepSyncing makes failed and slow calls durable, until the node stops.
func (g *Guard) KeepSyncing() {
	var seen uint64 // the last call that had begun at the previous check
	for sleep.For(g.journal.Context, syncInterval) == nil {
		g.changing.Lock()
		isDue := g.syncDue
		for call := range g.inFlight {
			isDue = isDue || call <= seen
		}
		seen = g.lastCall
		g.syncDue = false
		file := g.journal.file
		g.changing.Unlock()
		if isDue && file != nil {
			_ = file.Sync() // after a failure, the next record rewrites the file
		}
	}
}

// Close closes the journal. Call it when the journal's context has ended.
func (g *Guard) Close() {
	g.changing.Lock()
	defer g.changing.Unlock()
	g.journal.close()
}

func (j *Journal) path() string { return filepath.Join(j.Dir, fileName) }

// load returns the records up to the first one that is incomplete or corrupt.
func (j *Journal) load() []record {
	records, _, err := journal.Read(j.path(), (*record).Fields)
	if err != nil {
		j.fail(err)
	}
	return records
}

// append adds a record. It may instead write a snapshot, which must include the record's effect.
func (j *Journal) append(r record, snapshot func() []journal.Record) {
	if j.Context.Err() != nil || j.Volatile || time.Since(j.failedAt) < retryInterval {
		return
	}
	if j.file == nil {
		j.file = &journal.File{Path: j.path()}
	}
	var err error
	if j.file.NeedsRewrite() {
		err = j.file.Rewrite(snapshot())
	} else {
		err = j.file.Append(new(r))
	}
	if err != nil {
		j.fail(err)
	}
}

func (j *Journal) sync() {
	if j.file == nil {
		return
	}
	if err := j.file.Sync(); err != nil {
		j.fail(err)
	}
}

func (j *Journal) fail(err error) {
	j.Log.Warn("cannot record the calls of Storage.Store, so a restart would forget those that may still commit", "error", err)
	j.failedAt = time.Now()
	j.Remove()
}

// Remove deletes the file. A node without a [Guard] must call it, because it does not keep the file current.
func (j *Journal) Remove() {
	j.close()
	if err := os.RemoveAll(j.path()); err != nil {
		j.Log.Error("cannot delete an outdated file: delete it before the next start", "error", err)
	}
}

func (j *Journal) close() {
	if j.file != nil {
		_ = j.file.Close() // the records that must be durable were synced
		j.file = nil
	}
}
