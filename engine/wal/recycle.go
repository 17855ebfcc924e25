package wal

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"
)

const (
	// spaceRetry is the interval at which a log without space checks for free
	// space.
	spaceRetry = time.Second
	// maxRetired is the maximum number of retired segments that are kept for reuse.
	maxRetired = 2
)

// FirstLSN returns the LSN of the first entry of partition that the log holds. If
// there are no entries, it is the LSN of the next one.
func (l *Log) FirstLSN(partition uint32) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if x := l.partitions[partition]; x != nil {
		return x.base.LSN + 1
	}
	return 1
}

// Applied reports that the entries of partition through lsn are durable elsewhere,
// so that recovery does not need them. They can no longer be replaced. The log
// keeps them as long as [Options.RetainBytes] allows. A lower lsn than before has
// no effect.
func (l *Log) Applied(partition uint32, lsn uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.partitions[partition]
	if x == nil || lsn <= x.applied {
		return
	}
	x.applied = min(lsn, x.last().LSN)
	if l.exceeds() {
		l.wakeRecycler()
	}
}

// Unapplied returns the length of the log from the oldest entry of partition that is not
// applied, or 0 if there is none. The log cannot shrink below that. It can be far more
// than the size of the entries, because each group takes whole sectors.
func (l *Log) Unapplied(partition uint32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.partitions[partition]
	if x == nil || x.applied >= x.last().LSN {
		return 0
	}
	oldest := x.where[x.applied-x.base.LSN]
	length := l.end - int64(oldest.offset)
	for _, s := range l.segments[oldest.segment-l.segments[0].seq : len(l.segments)-1] {
		length += s.size
	}
	return length
}

// Pin keeps the entries of partition above lsn until release is called. It cannot
// bring back entries that the log has already dropped: call [Log.FirstLSN]
// afterwards to find out. release may be called more than once.
func (l *Log) Pin(partition uint32, lsn uint64) (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.partitions[partition]
	if x == nil {
		x = &index{}
		l.partitions[partition] = x
	}
	if x.pins == nil {
		x.pins = make(map[*pin]struct{})
	}
	p := &pin{lsn}
	x.pins[p] = struct{}{}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(x.pins, p)
		if x.blank() && len(x.pins) == 0 && l.partitions[partition] == x {
			delete(l.partitions, partition)
		}
		l.wakeRecycler()
	}
}

func (l *Log) wakeRecycler() {
	select {
	case l.recycle <- struct{}{}:
	default:
	}
}

// recycleSegments is the goroutine that retires old segments and prepares the next
// one, so that commits do not have to.
func (l *Log) recycleSegments() {
	for {
		if err := l.highWater.syncIfDue(); err != nil {
			l.mu.Lock()
			l.fail("sync the high-water mark", err)
			l.mu.Unlock()
			return
		}
		var again <-chan time.Time
		if err := l.recycleOnce(); err != nil {
			if !errors.Is(err, ErrNoSpace) {
				l.mu.Lock()
				l.fail("prepare a segment", err)
				l.mu.Unlock()
				return
			}
			again = time.After(spaceRetry)
		}
		select {
		case <-l.closed:
			return
		case <-l.recycle:
		case <-again:
		}
	}
}

func (l *Log) recycleOnce() error {
	surplus := l.retire()
	for _, s := range surplus {
		if err := errors.Join(l.opts.FS.Remove(s.name), s.file.Close(), l.opts.FS.SyncDir(l.opts.Dir)); err != nil {
			return err
		}
	}
	l.mu.Lock()
	need := l.next == nil && l.failed == nil
	l.mu.Unlock()
	if !need {
		return nil
	}
	s, err := l.prepare()
	if err != nil && !errors.Is(err, ErrNoSpace) {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && l.noSpace == nil {
		l.opts.Logger.Warn("the log needs disk space", "dir", l.opts.Dir, "error", err)
	}
	l.next, l.noSpace = s, err
	l.changed.Broadcast()
	return err
}

// held returns the total size of the segments in use. Segments that Open has cut
// count for at least an eighth of SegmentBytes, so that their number stays limited.
// The caller holds l.mu.
func (l *Log) held() int64 {
	var sum int64
	for _, s := range l.segments {
		sum += max(s.size, l.opts.SegmentBytes/8)
	}
	return sum
}

// exceeds reports whether the log is larger than it should be. The caller holds l.mu.
func (l *Log) exceeds() bool {
	return l.saving && len(l.segments) > 1 || l.held() > l.opts.RetainBytes || len(l.segments) > 1 && l.segments[0].seq < l.keepFrom
}

// Free returns the free space of the log's file system, in bytes.
func (l *Log) Free() (uint64, error) { return l.opts.FS.Free(l.opts.Dir) }

// SaveSpace sets whether the log drops all entries that it need not keep, instead of
// keeping [Options.RetainBytes] of them.
func (l *Log) SaveSpace(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.saving = on; on {
		l.wakeRecycler()
	}
}

// Shorten drops the entries that the log holds now, as soon as it need not keep them, and frees
// their space. It keeps the newest ones: at least some bytes, and an eighth of
// [Options.RetainBytes]. The log can grow again afterwards.
func (l *Log) Shorten(keep int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keep = max(keep, l.opts.RetainBytes/8)
	for _, s := range slices.Backward(l.segments) {
		if keep <= 0 {
			break
		}
		l.keepFrom, keep = s.seq, keep-s.size
	}
	l.wakeRecycler()
}

// retire stops using the oldest segments until the log is not larger than it
// should be. It keeps up to maxRetired of them for reuse, and returns the others.
func (l *Log) retire() (surplus []*segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.exceeds() && l.retirable(l.segments[0]) {
		s := l.segments[0]
		for id := range s.partitions {
			if x := l.partitions[id]; x != nil {
				x.forget(x.heldIn(s.seq))
			}
		}
		l.segments = append(l.segments[:0], l.segments[1:]...)
		l.retired = append(l.retired, s)
	}
	// Remove the oldest first, so that the remaining files have no gap.
	n := len(l.retired) - maxRetired
	if last := len(l.retired) - 1; last >= 0 && l.retired[last].seq < l.keepFrom {
		n = len(l.retired) // Shorten wants their space
	}
	if n > 0 {
		surplus = append(surplus, l.retired[:n]...)
		l.retired = append(l.retired[:0], l.retired[n:]...)
	}
	return surplus
}

// retirable reports whether s, the oldest segment, is no longer needed.
func (l *Log) retirable(s *segment) bool {
	if s.readers > 0 || s == l.current() {
		return false
	}
	for id := range s.partitions {
		x := l.partitions[id]
		if x == nil {
			continue
		}
		if n := x.heldIn(s.seq); n > 0 && x.base.LSN+uint64(n) > x.needed() {
			return false
		}
	}
	return true
}

// prepare returns the next segment, ready to be written. It renames a retired
// segment, or creates a file if there is none.
func (l *Log) prepare() (*segment, error) {
	var old *segment
	need := l.opts.SegmentBytes
	if len(l.retired) > 0 {
		old = l.retired[0]
		need -= old.size
	}
	if err := l.checkSpace(need); err != nil {
		return nil, err
	}
	fs, name := l.opts.FS, segmentName(l.opts.Dir, l.nextSegment)
	s := &segment{seq: l.nextSegment, name: name, partitions: make(map[uint32]struct{})}
	if old != nil {
		if err := fs.Rename(old.name, name); err != nil {
			return nil, err
		}
		s.file, s.size = old.file, old.size
		l.retired = append(l.retired[:0], l.retired[1:]...)
	} else {
		file, err := fs.Open(name, true)
		if err != nil {
			return nil, err
		}
		s.file = file
	}
	s.sector = s.file.SectorSize()
	if err := s.fill(l.opts.SegmentBytes); err != nil {
		return nil, l.discard(s, err)
	}
	if err := fs.SyncDir(l.opts.Dir); err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	l.nextSegment++
	return s, nil
}

// checkSpace returns ErrNoSpace if a segment that grows by need bytes would leave
// less free space than the reserve.
func (l *Log) checkSpace(need int64) error {
	if need <= 0 {
		return nil
	}
	free, err := l.Free()
	if err != nil {
		return err
	}
	if l.opts.ReserveBytes > 0 && free < uint64(l.opts.ReserveBytes+need) {
		return fmt.Errorf("%w: %d bytes are free in %s, the reserve is %d and a segment needs %d: free space or lower Options.ReserveBytes",
			ErrNoSpace, free, l.opts.Dir, l.opts.ReserveBytes, need)
	}
	return nil
}

// discard closes a segment that could not be filled, and returns the error to
// report. If the disk is full, it also removes the file and returns ErrNoSpace. The
// file contains no records.
func (l *Log) discard(s *segment, err error) error {
	if !errors.Is(err, syscall.ENOSPC) {
		return errors.Join(err, s.file.Close())
	}
	if more := errors.Join(s.file.Close(), l.opts.FS.Remove(s.name), l.opts.FS.SyncDir(l.opts.Dir)); more != nil {
		return more
	}
	return fmt.Errorf("%w: while preparing %s: %w", ErrNoSpace, s.name, err)
}
