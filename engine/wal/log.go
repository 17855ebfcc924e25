// Package wal is the write-ahead log of a node. All partitions share one ordered
// stream of records, in segment files. The log holds the entries that are not
// committed yet, and the most recent committed ones, which replicas that are behind
// can fetch.
//
// Each call of [Log.Append] writes one group of records, with a single durable write
// for all partitions. The caller collects the records.
//
// The order of records in the files decides. An entry with an LSN that its
// partition already holds replaces that entry and all entries above it, whatever
// their epochs. [Open] cuts off a tail that was being written during a crash. It
// refuses any other damage with [ErrCorrupt]. A high-water mark in another file tells
// such a tail from one that was acknowledged: see [Options.HighWaterFile].
//
// Segments are files of a fixed size. They are filled with zeros before they are
// used, and reused under a new name instead of being deleted. So a durable write
// allocates no blocks and needs no journal commit. Segments are small (16 MiB),
// because the next one is filled as a whole while the current one is in use.
// Filling the current segment step by step would flush the zeros together with its
// groups. A group that is larger than a segment begins the next one, which grows for
// it and keeps that size.
//
// The log does not lock its directory. The caller must hold an exclusive lock on
// the store.
package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

var (
	// ErrFailed is wrapped by every error after a write to disk has failed. The log
	// acknowledges nothing more. Records since the last acknowledgement may or may
	// not be durable, which only a new [Open] can tell.
	ErrFailed = errors.New("wal: failed, nothing more is acknowledged")
	// ErrClosed is returned by methods of a closed log.
	ErrClosed = errors.New("wal: closed")
	// ErrNoSpace is returned by [Log.Append] when the log needs another segment and free
	// space is below [Options.ReserveBytes]. Nothing of the batch was written. Reads continue to
	// work, and writes do so again when there is space.
	ErrNoSpace = errors.New("wal: free disk space is below the reserve")
	// ErrTooLarge is returned by [Log.Append] if the batch exceeds [MaxBatchBytes], or
	// the states of all partitions would not fit into a quarter of a segment.
	// Nothing of the batch was written.
	ErrTooLarge = errors.New("wal: too large")
	// ErrOrder is returned by [Log.Append] for an entry that would leave a gap, or
	// replace an entry that is applied or no longer held. That is a bug of the
	// caller. Nothing of the batch was written.
	ErrOrder = errors.New("wal: out of order")
	// ErrTruncated is returned by [Log.Read] if the log no longer holds the
	// requested entry.
	ErrTruncated = errors.New("wal: entry no longer held")
	// ErrCorrupt is wrapped by every [CorruptError] and [LossError].
	ErrCorrupt = errors.New("wal: corrupt")
)

// CorruptError reports where the log is damaged. It wraps [ErrCorrupt]. A store
// with such a log must not be trusted, because acknowledged entries are missing.
type CorruptError struct {
	File   string
	Offset int64
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("wal: corrupt: %s at offset %d: %s", e.File, e.Offset, e.Reason)
}

func (e *CorruptError) Unwrap() error { return ErrCorrupt }

// MaxBatchBytes limits the records of one call of [Log.Append], with their headers.
const MaxBatchBytes = 32 << 20

const (
	defaultSegmentBytes = 16 << 20
	defaultRetainBytes  = 256 << 20
	defaultReserveBytes = 64 << 20
	minSegmentBytes     = 4 << 10
)

// Options configure a [Log]. Dir is required. For other fields, the zero value
// selects the default.
type Options struct {
	// Dir is the directory of the segments, which must hold nothing else. It is
	// created if absent.
	Dir string
	// HighWaterFile names a file outside Dir, in which the log records how far it has
	// reached. With it, Open notices acknowledged entries that are missing at the end.
	// Default none: Open takes all damage at the end for a torn write.
	HighWaterFile string
	// MustExist says that the log has been opened before. If Dir and HighWaterFile are both
	// missing, Open then reports a loss.
	MustExist bool
	// LastCopy overrules [Log.SetReplicated]: no other node has the entries any more.
	LastCopy bool
	// SegmentBytes is the size of a segment file. The minimum is 4 KiB, and the
	// size is rounded up to a multiple of that. It may change between two calls of
	// Open. Default 16 MiB.
	SegmentBytes int64
	// RetainBytes is how much of the log is kept after it has been applied, for
	// replicas that are behind. Entries that are not applied or are pinned are
	// always kept. Default 256 MiB.
	RetainBytes int64
	// ReserveBytes is the free space of the file system that new segments must leave.
	// Negative means none. Default 64 MiB.
	ReserveBytes int64
	// FS is the file system. Default [durablefs.OS].
	FS durablefs.FS
	// Logger receives the messages of the log. Default none.
	Logger *slog.Logger
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("wal: Options.Dir is empty: name the directory of the log")
	}
	setDefault(&o.SegmentBytes, defaultSegmentBytes)
	setDefault(&o.RetainBytes, defaultRetainBytes)
	setDefault(&o.ReserveBytes, defaultReserveBytes)
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes > 1<<31 {
		return o, fmt.Errorf("wal: Options.SegmentBytes is %d: choose 4 KiB to 2 GiB", o.SegmentBytes)
	}
	o.SegmentBytes = durablefs.AlignTo(o.SegmentBytes, durablefs.LargeSector)
	if o.RetainBytes < 0 {
		return o, errors.New("wal: Options.RetainBytes cannot be negative")
	}
	o.ReserveBytes = max(o.ReserveBytes, 0)
	if o.FS == nil {
		o.FS = durablefs.OS
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

func setDefault(field *int64, value int64) {
	if *field == 0 {
		*field = value
	}
}

// Log is an open log. Its methods may be called concurrently.
type Log struct {
	opts      Options
	highWater *highWaterFile

	// appending is locked during Append. It protects group and ends.
	appending sync.Mutex
	group     group
	ends      map[uint32]ends

	mu sync.Mutex
	// changed wakes Append and Close: a segment is prepared or cannot be, a read has
	// ended, or the log fails or closes.
	changed sync.Cond

	failed  error
	closing bool

	// identity is the random number in the header of every group.
	identity   uint64
	partitions map[uint32]*index
	// headBytes is an upper bound of the size of the heads at the start of the next
	// segment.
	headBytes int64
	// seq is the number of the last group, and end the offset after it.
	seq uint64
	end int64

	// segments are the files that the indexes refer to, oldest first. Groups are
	// written to the last one. next is the prepared segment after it, or nil while
	// there is none. It becomes the last one when its first group is durable.
	// noSpace is set if it cannot be prepared for lack of space.
	segments []*segment
	next     *segment
	noSpace  error
	// saving is set by SaveSpace.
	saving bool
	// keepFrom is the number of the oldest segment that Shorten has left.
	keepFrom uint32

	// retired are segments that can be reused, oldest first. They and nextSegment,
	// the number of the next segment to prepare, are only used by the goroutine
	// recycleSegments.
	retired     []*segment
	nextSegment uint32

	recycle chan struct{}
	closed  chan struct{}
	running sync.WaitGroup
}

// Open opens the log in opts.Dir, or creates it, and returns its contents. It reads
// and verifies all segments. It cuts off an incomplete group at the end, which was
// never acknowledged. Any other damage makes Open return a [*CorruptError] or a
// [*LossError], and leave the files unchanged. [Recovery.Loss] describes the exception.
func Open(opts Options) (*Log, *Recovery, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	found, err := readDir(opts)
	if err != nil {
		return nil, nil, err
	}
	check, err := found.checkEnd()
	if err != nil {
		return nil, nil, errors.Join(err, found.close())
	}
	mark, err := found.repair(check)
	if err != nil {
		return nil, nil, errors.Join(err, found.close())
	}
	l := &Log{
		opts:        opts,
		highWater:   mark,
		identity:    found.identity,
		ends:        make(map[uint32]ends),
		partitions:  found.partitions,
		segments:    found.segments,
		seq:         found.seq,
		nextSegment: 1,
		recycle:     make(chan struct{}, 1),
		closed:      make(chan struct{}),
	}
	l.changed.L = &l.mu
	for _, x := range l.partitions {
		l.headBytes += recordSize(len(x.state))
	}
	if l.identity == 0 {
		l.identity = newIdentity()
	}
	if n := len(l.segments); n > 0 {
		last := l.segments[n-1]
		l.nextSegment, l.end = last.seq+1, last.size
	}
	l.wakeRecycler()
	l.running.Go(l.recycleSegments)
	return l, found.report(check), nil
}

// Close waits until calls of Append and Read have ended, and closes the files. If the log has failed, it returns that error. A second Close
// returns [ErrClosed].
func (l *Log) Close() error {
	l.mu.Lock()
	if l.closing {
		l.mu.Unlock()
		return ErrClosed
	}
	l.closing = true
	l.changed.Broadcast()
	l.mu.Unlock()
	close(l.closed)
	l.running.Wait()
	l.appending.Lock()
	defer l.appending.Unlock()

	l.mu.Lock()
	defer l.mu.Unlock()
	for l.beingRead() {
		l.changed.Wait()
	}
	files := slices.Concat(l.segments, l.retired)
	if l.next != nil {
		files = append(files, l.next)
	}
	err := errors.Join(l.failed, l.highWater.close())
	for _, s := range files {
		err = errors.Join(err, s.file.Close())
	}
	return err
}

func (l *Log) beingRead() bool {
	for _, s := range l.segments {
		if s.readers > 0 {
			return true
		}
	}
	return false
}

// usable returns an error if the log has failed or is closing. The caller holds
// l.mu.
func (l *Log) usable() error {
	if l.failed != nil {
		return l.failed
	}
	if l.closing {
		return ErrClosed
	}
	return nil
}

// fail stops the log for good. Only the first call has an effect. The caller holds
// l.mu.
func (l *Log) fail(doing string, err error) {
	if l.failed != nil {
		return
	}
	l.failed = fmt.Errorf("%w: %s: %w", ErrFailed, doing, err)
	l.opts.Logger.Error("the log failed; the node must stop and recover it", "dir", l.opts.Dir, "error", l.failed)
	l.changed.Broadcast()
}
