// Package ledger detects that an application's storage has lost writes while its node was down. The
// storage may hold only the application's items, so the evidence is in the data directory: a few
// witnesses for each partition. A witness is the key and the version of an item that was stored.
//
//   - record.go has the witnesses of one partition, and journal.go their file.
//   - observe.go follows the calls of the storage, and survey.go replaces deleted witnesses.
//   - check.go looks for the witnesses after a start, and peers.go for those of other nodes.
//   - seal.go detects an older storage that has all witnesses, and unproven.go one that may be older.
//   - gaps.go identifies the writes whose loss is found too late, and history.go those that were deleted.
//   - rewrites.go tells the versions of repairs from those of writes.
//   - keylog.go has the keys of the latest writes, and checkpoint.go those that a returning replica compares.
package ledger

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// syncInterval limits how much of the journal a power failure can lose.
const syncInterval = time.Second

// Ledger has the witnesses of one node. Its methods may be called concurrently.
type Ledger struct {
	dataDir string
	storage appdata.Storage
	log     *slog.Logger
	// isVolatile is set if the ledger has no journal: see [NewVolatile].
	isVolatile bool
	// surveyDue wakes [Ledger.Survey], and sealDue [Ledger.KeepSealed].
	surveyDue, sealDue chan struct{}
	attempted          chan struct{}

	mu sync.Mutex
	// journal is nil before Open and after Close.
	journal    *journalFile
	partitions map[string]*partition
	// isSettledIfNew is the initial value of flags.Settled. It is false if writes may be unrecorded.
	isSettledIfNew bool
	seals          seals
	// hasIntactSeal is set if this process has found the seal of the last one.
	hasIntactSeal bool
}

// partition is a record, together with the state that ends with the process.
type partition struct {
	id string
	record
	calls
	// fault is why the partition has not passed its check. It is nil once it has, or is being rebuilt.
	fault error
	// cleared is set if the partition has passed its check after it was reported as suspect.
	cleared bool
	// inherited is the position of the last process. It is zero once the replica has led or caught up.
	inherited appdata.Version
	// seen is that position, or the version of a later deletion.
	seen appdata.Version
	// isCurrent is set once the replica has led or caught up in this process.
	isCurrent bool
	// waivedAt is the time of [Ledger.Waive].
	waivedAt time.Time
	// cursor is the last page of a survey in progress, or nil.
	cursor *appdata.Extent
}

// Process identifies one start of a node.
type Process struct {
	// Store is the ID of the data directory, and Start counts its starts from 1.
	Store string
	Start uint64
	// Boot identifies the boot of the machine, or is "".
	Boot string
	// Seal is the seal that this process puts on the storage. FoundSeal is the intact one that it has
	// found there, or "". Only Seal is in the journal.
	Seal, FoundSeal string
	// IsSealed is false if the storage has no seals, or has failed to swap them.
	IsSealed bool
}

// New returns a ledger that is not open yet.
func New(dataDir string, storage appdata.Storage, log *slog.Logger) *Ledger {
	return &Ledger{
		dataDir:    dataDir,
		storage:    storage,
		log:        log,
		surveyDue:  make(chan struct{}, 1),
		sealDue:    make(chan struct{}, 1),
		attempted:  make(chan struct{}),
		partitions: map[string]*partition{},
	}
}

// NewVolatile returns the ledger of a storage in memory. It ends with the process, and is not opened.
func NewVolatile(storage appdata.Storage, log *slog.Logger) *Ledger {
	l := New("", storage, log)
	l.isVolatile = true
	return l
}

// IsVolatile reports whether the ledger is from [NewVolatile].
func (l *Ledger) IsVolatile() bool { return l.isVolatile }

// Open loads the ledger of a data directory. It ignores one that is older than the last start, because
// a program without a ledger may have deleted the witnesses since.
func (l *Ledger) Open(self Process) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	found, err := readJournal(l.dataDir)
	if err != nil {
		return err
	}
	if found.Process.Store != self.Store || found.Process.Start+1 < self.Start {
		found = contents{header: header{SettledIfNew: self.Start == 1}, closed: true}
	}
	// The page cache survives a crash of the process, but not one of the machine.
	isComplete := found.closed || !found.torn && self.Boot != "" && self.Boot == found.Process.Boot
	l.isSettledIfNew = found.SettledIfNew && isComplete
	for _, c := range found.changes {
		l.partition(c.Partition).apply(c)
	}
	l.applySeal(self, found.seals)
	for _, p := range l.partitions {
		if !isComplete {
			p.Checked = false
			p.Settled = false
			p.LogSince = appdata.Version{}
			p.Stale = p.Stale || p.Deletes
		}
		if p.Stale {
			p.DeletionsSince = appdata.Version{}
		}
		p.Deletes = false
		p.fault = errUnchecked
		if p.Older {
			p.fault = errOlder
		}
		p.inherited = p.position()
		p.seen = p.newestSeen()
	}
	l.journal = newJournalFile(l.dataDir, header{Process: self, SettledIfNew: l.isSettledIfNew})
	return l.journal.rewrite(l.seals, l.snapshot())
}

// Close marks the journal as complete. Writes to the storage fail afterwards.
func (l *Ledger) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.journal == nil {
		return nil
	}
	err := l.journal.close()
	l.journal = nil
	return err
}

// partition returns the state of a partition. l.mu is held.
func (l *Ledger) partition(id string) *partition {
	p := l.partitions[id]
	if p == nil {
		p = &partition{id: id, calls: calls{deleting: map[string]bool{}}}
		p.Settled = l.isSettledIfNew
		l.partitions[id] = p
	}
	return p
}

// unchanged returns a change that keeps the flags of the partition.
func (p *partition) unchanged() change { return change{Partition: p.id, flags: p.flags} }

// snapshot returns the changes that lead from an empty ledger to this one. l.mu is held.
func (l *Ledger) snapshot() (changes []change) {
	for _, p := range l.partitions {
		c := p.unchanged()
		c.Add = p.witnesses()
		c.Gaps = p.gaps
		c.Deletions = p.deletions
		c.Rewrites = p.rewrites
		c.Logged = p.logged
		changes = append(changes, c)
	}
	return changes
}

// commit applies a change, and appends it to the journal. After an error, the next commit writes the
// whole journal again. l.mu is held.
func (l *Ledger) commit(p *partition, c change) error {
	if l.journal == nil && !l.isVolatile {
		return fault.ErrStopped
	}
	isNews := c.flags != p.flags || c.Reset || len(c.Add)+len(c.Forget)+len(c.Gaps)+len(c.Deletions)+len(c.Rewrites)+len(c.Logged) > 0
	p.apply(c)
	p.trimDeletions(min(maxPartitionDeletions, maxDeletions/len(l.partitions)))
	p.trimLog(min(maxPartitionLogBytes, maxLogBytes/len(l.partitions)))
	if p.needsSurvey() {
		l.wakeSurvey()
	}
	switch {
	case l.isVolatile:
		return nil
	case l.journal.NeedsRewrite():
		return l.journal.rewrite(l.seals, l.snapshot())
	case isNews:
		return l.journal.Append(&entry{Change: new(c)})
	default:
		return nil
	}
}

// Sync makes all changes so far durable.
func (l *Ledger) Sync() error {
	if l.isVolatile {
		return nil
	}
	l.mu.Lock()
	j := l.journal
	l.mu.Unlock()
	if j == nil {
		return fault.ErrStopped
	}
	return j.Sync()
}

// KeepSyncing anchors the partitions and syncs the journal periodically, until the context ends.
func (l *Ledger) KeepSyncing(ctx context.Context) {
	for sleep.For(ctx, syncInterval) == nil {
		if err := errors.Join(l.anchor(), l.Sync()); err != nil {
			l.log.Warn("cannot write the ledger of the storage", "error", err)
		}
	}
}

// anchor sets flags.Anchored where it can. It runs only periodically, so that short-lived keys cost a
// partition at most one fsync per interval.
func (l *Ledger) anchor() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		if p.Anchored || p.fault != nil || len(p.values) == 0 {
			continue
		}
		c := p.unchanged()
		c.Anchored = true
		if err := l.commit(p, c); err != nil {
			return err
		}
	}
	return nil
}

// Settle is like [Ledger.Confirm], when no write follows. All eligible replicas then have the writes of this one.
func (l *Ledger) Settle(partitionID string, sequence appdata.Version) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	c := p.confirmed(sequence)
	c.Settled = true
	_ = l.commit(p, c) // without the entry, the next process is only more careful
}

// IsSettled reports whether the partition has had no write since [Ledger.Settle], in any process.
func (l *Ledger) IsSettled(partitionID string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partition(partitionID).Settled
}
