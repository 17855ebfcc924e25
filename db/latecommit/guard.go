// Package latecommit protects a DB from a call of Storage.Store that fails, and commits later. A
// remote database does that after a timeout, or after the death of its client.
//
// Store ignores such a commit if the key has a higher version by then. But the storage may purge
// tombstones, and a deleted key then has no version. So a node remembers the keys of its failed calls.
//
//   - doubt.go has the state of one such key.
//   - guard.go tracks the calls, and read.go hides the commits that have come too late.
//   - sweep.go finds the keys that the primary must repair, and expires the others.
//   - delete.go notices the late commit of a Storage.Delete.
//   - journal.go keeps the state across restarts.
package latecommit

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Guard tracks the failed writes of one node. Its methods may be called concurrently.
type Guard struct {
	storage appdata.Storage

	// changing orders all changes of the state, together with their records in the journal.
	changing sync.Mutex
	journal  *Journal
	// inFlight has the writes of each running call, by its number.
	inFlight map[uint64][]write
	lastCall uint64
	// lastBeforeFailure is the last call that had begun when the storage began to fail, or 0 after a success.
	lastBeforeFailure uint64
	// syncDue asks [Guard.KeepSyncing] for an fsync.
	syncDue bool

	// mu guards the fields below, so that reads do not wait for the journal.
	mu sync.RWMutex
	// doubts is indexed by partition ID, and then by key.
	doubts       map[string]map[string]Doubt
	floorChanges uint64
	// deletes and nextSweep are indexed by partition ID.
	deletes   map[string]*failedDelete
	nextSweep map[string]time.Time
}

// write is an item of a call, without its value.
type write struct {
	Partition string
	Key       string
	Version   appdata.Version
	Deleted   bool
}

// change is the new state of a key. The zero Doubt removes the key.
type change struct {
	Partition string
	Key       string
	Doubt     Doubt
}

// NewGuard continues from the journal. The calls that the last process has left unfinished count as failed.
func NewGuard(storage appdata.Storage, journal *Journal) *Guard {
	g := &Guard{
		storage:   storage,
		journal:   journal,
		inFlight:  map[uint64][]write{},
		doubts:    map[string]map[string]Doubt{},
		deletes:   map[string]*failedDelete{},
		nextSweep: map[string]time.Time{},
	}
	g.replay(journal.load())
	return g
}

// Storage returns the storage through which the node must read and write.
func (g *Guard) Storage() appdata.Storage {
	guarded := g.storage
	guarded.ReadFunc = g.read
	guarded.DeleteFunc = g.delete
	guarded.StoreFunc = func(ctx context.Context, partitionID string, items []appdata.Item) error {
		store := func() error { return g.storage.StoreFunc(ctx, partitionID, items) }
		return g.Track(ctx, map[string][]appdata.Item{partitionID: items}, store)
	}
	return guarded
}

// Track calls a function that stores items. If it fails or panics, their keys are in doubt.
func (g *Guard) Track(ctx context.Context, byPartition map[string][]appdata.Item, store func() error) error {
	var writes []write
	for partitionID, items := range byPartition {
		writes = slices.Grow(writes, len(items))
		for _, item := range items {
			writes = append(writes, write{partitionID, item.Key, item.Version, item.Deleted})
		}
	}
	store = g.keepingCanaries(ctx, byPartition, store)
	call := g.begin(writes)
	result := context.Canceled // unless store returns
	defer func() { g.end(call, result) }()
	if err := g.journal.Context.Err(); err != nil { // the call may be missing in the journal
		return err
	}
	result = store()
	return result
}

func (g *Guard) begin(writes []write) (call uint64) {
	g.changing.Lock()
	defer g.changing.Unlock()
	g.lastCall++
	g.commit(record{Call: g.lastCall, Writes: writes})
	return g.lastCall
}

func (g *Guard) end(call uint64, result error) {
	timedOut := result != nil && isTimeout(result)
	g.changing.Lock()
	defer g.changing.Unlock()
	if result == nil {
		g.lastBeforeFailure = 0
	} else {
		g.lastBeforeFailure = cmp.Or(g.lastBeforeFailure, g.lastCall)
		g.syncDue = true
	}
	interrupted := timedOut || call <= g.lastBeforeFailure
	r := record{Call: call}
	for _, w := range g.inFlight[call] {
		doubt, inDoubt := g.Lookup(w.Partition, w.Key)
		if result != nil {
			r.Changes = append(r.Changes, change{w.Partition, w.Key, doubt.afterFailure(w, interrupted)})
		} else if inDoubt {
			r.Changes = append(r.Changes, change{w.Partition, w.Key, doubt.afterSuccess(w.Version)})
		}
	}
	g.commit(r)
}

// isTimeout is also true for context.DeadlineExceeded.
func isTimeout(err error) bool {
	cause, ok := errors.AsType[net.Error](err)
	return ok && cause.Timeout()
}

// update changes those of the keys that are in doubt. next gets the index of the key.
func (g *Guard) update(partitionID string, keys []string, next func(i int, doubt Doubt) Doubt) {
	g.changing.Lock()
	defer g.changing.Unlock()
	var r record
	for i, key := range keys {
		if doubt, inDoubt := g.Lookup(partitionID, key); inDoubt {
			r.Changes = append(r.Changes, change{partitionID, key, next(i, doubt)})
		}
	}
	if len(r.Changes) > 0 {
		g.commit(r)
	}
}

// commit applies a record, and appends it to the journal. g.changing is held.
func (g *Guard) commit(r record) {
	changesReads := g.apply(r)
	g.journal.append(r, g.snapshot)
	if changesReads {
		g.journal.sync()
	}
}

// apply reports whether the record changes which items are hidden.
func (g *Guard) apply(r record) (changesReads bool) {
	if len(r.Writes) > 0 {
		g.inFlight[r.Call] = r.Writes
		return false
	}
	delete(g.inFlight, r.Call)

	g.mu.Lock()
	defer g.mu.Unlock()
	if d := r.Delete; d != nil {
		g.deletes[d.Partition] = cmp.Or(g.deletes[d.Partition], new(failedDelete))
		g.deletes[d.Partition].until = d.Until
	}
	for _, c := range r.Changes {
		delete(g.nextSweep, c.Partition)
		if g.doubts[c.Partition] == nil {
			g.doubts[c.Partition] = map[string]Doubt{}
		}
		byKey := g.doubts[c.Partition]
		if !c.Doubt.hidesSameAs(byKey[c.Key]) {
			changesReads = true
		}
		if c.Doubt.Floor != byKey[c.Key].Floor {
			g.floorChanges++
			c.Doubt.floorChange = g.floorChanges
		}
		byKey[c.Key] = c.Doubt
		if c.Doubt.Last == (appdata.Version{}) {
			delete(byKey, c.Key)
		}
	}
	return changesReads
}

// Lookup returns the state of a key.
func (g *Guard) Lookup(partitionID, key string) (doubt Doubt, inDoubt bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	doubt, inDoubt = g.doubts[partitionID][key]
	return doubt, inDoubt
}

// HasFailed reports whether an item may be that of a failed call.
func (g *Guard) HasFailed(partitionID string, item appdata.Summary) bool {
	doubt, _ := g.Lookup(partitionID, item.Key)
	return doubt.covers(item.Version) && item.Version != doubt.Stored
}

func (g *Guard) doubtsOf(partitionID string) map[string]Doubt {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return maps.Clone(g.doubts[partitionID])
}

// Keys returns the sorted keys of a partition that are in doubt, and not dormant.
func (g *Guard) Keys(partitionID string) []string {
	doubts := g.doubtsOf(partitionID)
	maps.DeleteFunc(doubts, func(_ string, doubt Doubt) bool { return doubt.isDormant() })
	return slices.Sorted(maps.Keys(doubts))
}

// OpenKeys returns the keys whose failed writes no successful write has superseded.
func (g *Guard) OpenKeys(partitionID string) (keys []string) {
	for key, doubt := range g.doubtsOf(partitionID) {
		if doubt.isOpen() && !doubt.isDormant() {
			keys = append(keys, key)
		}
	}
	return keys
}

// Report records the items that the replica reports for a repair, one for each key. It returns the
// keys that the primary should write again, even if all replicas agree. The new version protects a
// value from a late commit, or removes a hidden one from the storage.
func (g *Guard) Report(ctx context.Context, partitionID string, keys []string, held []appdata.Summary) (rewrite []string, err error) {
	g.update(partitionID, keys, func(i int, doubt Doubt) Doubt { return doubt.afterReport(held[i]) })
	for _, key := range keys {
		doubt, inDoubt := g.Lookup(partitionID, key)
		if !inDoubt {
			continue
		}
		item, err := g.storage.Get(ctx, partitionID, key)
		if err != nil {
			return nil, err
		}
		if doubt.hides(item) || doubt.isOpen() && !item.Deleted {
			rewrite = append(rewrite, key)
		}
	}
	return rewrite, nil
}
