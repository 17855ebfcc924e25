// Package storage keeps the committed data of a node's partitions in Badger. Only
// this package and those below it import Badger.
//
// The store receives only committed operations, so it never has to undo any. It
// writes them in large transactions, together with the partition's [Checkpoint]. So
// the data and the log position that they correspond to become durable together.
// After a crash, the log is replayed from the checkpoint.
//
// The data of a partition are stored under a generation, a number that the store
// never reuses. A reload ([Store.Load]) fills a new generation and switches to it
// in one transaction. The old generation is deleted in the background at a limited
// rate.
//
// Badger does not detect all damage: a key with a flipped bit looks absent.
// Therefore every value has a checksum that covers its key. Every checkpoint has
// the number of keys and a digest of all items, which a [Snapshot] verifies at its
// end. A background goroutine verifies all data in this way, at a low rate.
// [Store.Damaged] reports damaged partitions, and [Store.Repair] repairs them. The other
// partitions are not affected.
//
// The packages below have the parts that need no open store: layout has the keys and values
// in Badger, guard checks compactions and rewrites damaged blocks, and protocol0 converts old data.
// offline.go reads the directory of a stopped node.
package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

var (
	// ErrFailed is wrapped by every error after a write has failed. The data of
	// that write may or may not be durable, which only a new [Open] can tell.
	ErrFailed = errors.New("storage: failed, nothing more is written")
	// ErrCloseTimeout is returned by [Store.Close] if Badger does not close in
	// time. No data are lost that the log still holds.
	ErrCloseTimeout = errors.New("storage: Badger does not close: check that its directory is writable")
	// ErrClosed is returned by methods of a closed store.
	ErrClosed = errors.New("storage: closed")
	// ErrNotFound is returned when the key does not exist or the partition has no
	// data.
	ErrNotFound = errors.New("storage: not found")
	// ErrCorrupt is returned when data on disk are damaged. The partition must be
	// repaired from other replicas.
	ErrCorrupt = layout.ErrCorrupt
	// ErrNoSpace is returned when free space is below [Options.ReserveBytes].
	// Nothing was written, and the call may be repeated.
	ErrNoSpace = errors.New("storage: free disk space is below the reserve")
	// ErrTooLarge is returned for an entry or an item that does not fit into one
	// transaction. Nothing was written.
	ErrTooLarge = errors.New("storage: too large for one transaction")
	// ErrOutdated is returned by a [ReadSnapshot] that cannot be read any more, because
	// Badger's tables or its corrupt items were repaired. A new one can.
	ErrOutdated = guard.ErrOutdated
	// ErrOtherStore is returned by [Open] if the directory belongs to another
	// store.
	ErrOtherStore = errors.New("storage: the directory belongs to another store")
)

const (
	defaultMemTableBytes    = 16 << 20
	minMemTableBytes        = 8 << 20
	defaultRecentBytes      = 10 << 20
	defaultReserveBytes     = 128 << 20
	defaultCollectPerSecond = 200_000
	defaultReclaimDelay     = 5 * time.Second

	// maxLargeValue lets the size of a small value fit into 16 bits.
	maxLargeValue = 32 << 10

	defaultScrubBytesPerSecond = 4 << 20
	defaultScrubEvery          = 24 * time.Hour
)

// Store is an open store. Its methods may be called concurrently.
type Store struct {
	opts  Options
	db    *badger.DB
	guard *guard.Guard
	view  atomic.Pointer[view]
	// unchecked is set if a compaction before the start may have lost keys.
	unchecked bool
	// publishing is the lock for replacing the view. A goroutine holds it while its token is in the channel.
	publishing chan struct{}

	stripes []*stripe
	// recent describes the items of recently written keys. The user of a key holds the lock of its stripe.
	recent *recentCache[current]

	// hadDamage is set before the first partition is found to be damaged.
	hadDamage atomic.Bool
	// repairs counts the repairs that have made a partition intact.
	repairs atomic.Uint64
	// recording is held while damage is recorded and reported.
	recording sync.Mutex

	mu             sync.Mutex
	failed         error
	closing        bool
	checkpoints    map[uint32]Checkpoint
	nextGeneration uint64
	cleanup        cleanupQueues
	damaged        map[uint32]damage
	// lastRepair has the value of repairs after the latest repair of each partition.
	lastRepair map[uint32]uint64
	// bounds has the bounds of the current generations that have some.
	bounds map[uint32]*keyBounds
	// tallies have the usage of the generations that are current or being loaded.
	tallies map[layout.Generation]tally
	// loads are the unfinished loads, by partition.
	loads map[uint32]*load
	// readers has each open Snapshot and ReadSnapshot. opened counts all that were
	// ever opened.
	readers map[any]reader
	opened  uint64
	// deletedAt is the value of opened at the last deletion of garbage.
	deletedAt uint64
	// unusedSince has the unused files of the value log, with the value of opened when each was found.
	unusedSince map[uint32]uint64
	// users counts the calls in progress, the open snapshots and the open loaders.
	users sync.WaitGroup

	// values are the large values.
	values *valuelog.Log
	// rewriteLock is held like publishing, during a [rewrite].
	rewriteLock chan struct{}
	// newRuns counts the stored batches that the [defragmenter] has not accounted for.
	newRuns   atomic.Int64
	readAhead readAheadBudget

	// The background goroutines, and the channels that wake them.
	stop       context.CancelFunc
	background sync.WaitGroup
	collect    chan struct{}
	noticed    chan struct{}
	doubted    chan struct{}
	unused     chan struct{}
	// broken is closed when the store has failed.
	broken chan struct{}

	collectLimit      *rate.Limiter
	paddingLimit      *rate.Limiter
	deleted, reclaims atomic.Uint64
	compacting        sync.WaitGroup
	// passed counts the deleted keys that iterators have returned since the tables were rewritten.
	passed atomic.Uint64

	scrubLimit       *rate.Limiter
	verifyLimit      *rate.Limiter
	scrubbed, passes atomic.Uint64

	// closed is closed after Badger is. Close waits for it, until Badger has
	// made no progress for closeTimeout.
	closed chan struct{}
}

// closeTimeout is how long Badger may take to close after a compaction has written its last table. It
// leaves ample time to write the memtables to a busy disk.
const closeTimeout = 15 * time.Second

// Open opens the store in opts.Dir, or creates it. It returns [ErrOtherStore] if
// the directory belongs to another store, and [ErrNoSpace] if opening it could fill
// the disk.
//
// Open verifies all keys. If some are missing, or a checkpoint is, the partition counts as
// damaged, see [Store.Damaged]. Generations that a crash left behind are deleted in
// the background.
func Open(opts Options) (_ *Store, err error) {
	opts, err = opts.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := prepareDir(opts); err != nil {
		return nil, err
	}
	if err := checkValuesHaveKeys(opts.Dir); err != nil {
		return nil, err
	}
	compactions := guard.New(opts.Dir, opts.Logger)
	if err := compactions.Prepare(); err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	mended := mendBeforeOpen(opts, compactions)
	if !mended {
		if err := compactions.ExpectCrash(); err != nil {
			return nil, fmt.Errorf("storage: %w", err)
		}
	}
	values, err := valuelog.Open(valuelog.Options{
		Dir:        filepath.Join(opts.Dir, "values"),
		FS:         opts.ValueFS,
		FileBytes:  opts.ValueFileBytes,
		CacheBytes: opts.PageCacheBytes,
		MaxFiles:   opts.MaxValueFiles,
	})
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	db, err := badger.Open(badgerOptions(opts).WithLogger(compactions))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("storage: open %s: %w", opts.Dir, err), values.Close())
	}
	recentItems, err := newRecentCache[current](opts.RecentBytes)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("storage: %w: lower the memory budget", err), db.Close(), values.Close())
	}
	s := &Store{
		opts:    opts,
		db:      db,
		guard:   compactions,
		values:  values,
		stripes: newStripes(opts.Stripes, values),
		recent:  recentItems,
		bounds:  make(map[uint32]*keyBounds),
		damaged: make(map[uint32]damage),
		loads:   make(map[uint32]*load),
		tallies: make(map[layout.Generation]tally),

		lastRepair: make(map[uint32]uint64),

		publishing:  make(chan struct{}, 1),
		rewriteLock: make(chan struct{}, 1),
		readAhead:   readAheadBudget{free: readAheadWindows * opts.ReadAheadBytes},

		readers: make(map[any]reader),
		broken:  make(chan struct{}),
		collect: make(chan struct{}, 1),
		noticed: make(chan struct{}, 1),
		doubted: make(chan struct{}, 1),
		unused:  make(chan struct{}, 1),
		closed:  make(chan struct{}),

		collectLimit: rate.NewLimiter(rate.Limit(opts.CollectPerSecond), collectBatch),
		paddingLimit: rate.NewLimiter(paddingBytesPerSecond, paddingBytes),
		scrubLimit:   rate.NewLimiter(rate.Inf, scrubStep),
		verifyLimit:  rate.NewLimiter(rate.Inf, verifyBurst),
	}
	for _, warning := range s.Warnings() {
		opts.Logger.Error(warning)
	}
	if opts.ScrubBytesPerSecond > 0 {
		s.scrubLimit.SetLimit(rate.Limit(opts.ScrubBytesPerSecond))
	}
	s.unchecked = s.guard.Pause()
	err = s.identify()
	if err == nil {
		err = s.survey()
	}
	if errors.Is(err, ErrCorrupt) {
		err = fmt.Errorf("%w; a table in %s is damaged: put it back, or remove the whole data directory so that the node copies its data from the others", err, opts.Dir)
	}
	if err != nil {
		return nil, errors.Join(err, s.closeFiles())
	}
	s.publish(true)
	s.takeCensus()
	ctx, cancel := context.WithCancel(context.Background())
	s.stop = cancel
	s.guardCompactions(ctx)
	s.background.Go(func() { s.cleanUp(ctx) })
	s.background.Go(func() { s.defragment(ctx) })
	s.background.Go(func() { s.scrubAgain(ctx) })
	s.background.Go(func() { s.reportDamage(ctx) })
	s.background.Go(func() { s.collectValues(ctx) })
	s.background.Go(func() { s.mendAgain(ctx) })
	if !mended {
		signal(s.doubted)
	}
	return s, nil
}

// Close waits for calls in progress and for all open snapshots and loaders, and then
// closes Badger. If the store has failed, Close returns that error. A second Close
// returns [ErrClosed].
//
// If Badger does not close in time, for example because its directory is not
// writable, Close returns [ErrCloseTimeout], and Badger keeps trying in the
// background. If there is too little space for Badger's memtables, Close leaves
// Badger open until the process ends, and returns [ErrNoSpace].
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return ErrClosed
	}
	s.closing = true
	failed := s.failed
	s.mu.Unlock()

	s.stop()
	s.background.Wait()
	s.users.Wait()
	last := s.view.Swap(nil)
	last.release()
	<-last.gone
	free, err := s.Free()
	if err == nil && free < maxMemtables*uint64(s.opts.MemTableBytes) {
		return errors.Join(failed, fmt.Errorf("%w: %d bytes are free in %s; the memtables stay there for the next start, and nothing is lost",
			ErrNoSpace, free, s.opts.Dir))
	}
	// Compactions that write more entries than this have failed, and Badger is repeating them.
	const minEntryBytes = 8
	mostWritten := s.guard.Written() + uint64(numCompactors*s.tableBytes()/minEntryBytes)
	go func() {
		defer close(s.closed)
		s.compacting.Wait()
		err = s.closeFiles()
	}()
	for {
		written := s.guard.Written()
		select {
		case <-s.closed:
			return errors.Join(failed, err)
		case <-time.After(closeTimeout):
		}
		if now := s.guard.Written(); now == written || now > mostWritten {
			return errors.Join(failed, ErrCloseTimeout)
		}
	}
}

// begin registers a call or an object that uses Badger. Close waits for it until
// the caller calls s.users.Done.
func (s *Store) begin() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	if s.closing {
		return ErrClosed
	}
	s.users.Add(1)
	return nil
}

// fail stops the store for good and returns the error to report.
func (s *Store) fail(doing string, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = fmt.Errorf("%w: %s: %w", ErrFailed, doing, err)
		s.opts.Logger.Error("the store failed; the node must stop and recover it", "dir", s.opts.Dir, "error", s.failed)
		close(s.broken)
	}
	return s.failed
}

// AwaitFailure returns the error with which the store has failed, also in the background.
// It returns nil if the context ends first.
func (s *Store) AwaitFailure(ctx context.Context) error {
	select {
	case <-s.broken:
		return s.failed
	case <-ctx.Done():
		return nil
	}
}

// Checkpoint returns the checkpoint of a partition. ok is false if there is none.
func (s *Store) Checkpoint(partition uint32) (c Checkpoint, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, ok = s.checkpoints[partition]
	return c, ok
}

// Checkpoints returns the checkpoints of all partitions with data.
func (s *Store) Checkpoints() map[uint32]Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.checkpoints)
}

func signal(slot chan struct{}) {
	select {
	case slot <- struct{}{}:
	default:
	}
}

// Free returns the free space of the store's file system, in bytes.
func (s *Store) Free() (uint64, error) {
	free, err := s.opts.Free(s.opts.Dir)
	if err != nil {
		return 0, fmt.Errorf("storage: free space of %s: %w", s.opts.Dir, err)
	}
	return free, nil
}

// checkSpace returns ErrNoSpace if free space is below the reserve.
func (s *Store) checkSpace() error {
	if s.opts.ReserveBytes < 0 {
		return nil
	}
	free, err := s.Free()
	if err != nil {
		return err
	}
	if free < uint64(s.opts.ReserveBytes) {
		return fmt.Errorf("%w: %d bytes are free in %s, the reserve is %d: free space or lower Options.ReserveBytes",
			ErrNoSpace, free, s.opts.Dir, s.opts.ReserveBytes)
	}
	return nil
}
