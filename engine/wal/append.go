package wal

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Append writes the records of batch to the log, in order, with one durable write.
// Concurrent calls run one after another. Append keeps no reference to the batch.
//
// If Append returns an error that wraps [ErrFailed], the outcome of the batch is
// unknown. After any other error, nothing was added. A batch is not atomic: after a
// crash the log may contain only its first records.
//
// If free space is below the reserve, Append returns [ErrNoSpace] for a batch that does
// not fit into the segments that the log has.
func (l *Log) Append(batch []Record) error {
	l.appending.Lock()
	defer l.appending.Unlock()
	g := &l.group
	defer g.dropLargeBuffer()
	if err := l.encode(batch); err != nil {
		return err
	}
	if err := l.grow(g); err != nil {
		return err
	}
	err := g.segment.file.WriteSync(g.buf, g.offset)
	if err == nil {
		err = l.highWater.advance(l.identity, g)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.fail("write "+g.segment.name, err)
	}
	if l.failed != nil {
		return l.failed
	}
	l.index(batch)
	return nil
}

// encode makes l.group the next group, with the records of batch. It changes
// nothing else, so that the log does not contain a batch before it is durable.
func (l *Log) encode(batch []Record) error {
	var size int64
	for i := range batch {
		size += recordSize(len(batch[i].Data))
	}
	if size > MaxBatchBytes {
		return fmt.Errorf("%w: a batch of %d bytes, the limit is %d", ErrTooLarge, size, MaxBatchBytes)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	segment, offset, err := l.place(groupHeader + size)
	if err != nil {
		return err
	}
	g := &l.group
	g.reserve(groupHeader + l.headBytes + size)
	g.begin(l.identity, segment, offset, l.seq+1)
	g.headBytes = l.headBytes
	if offset == 0 {
		l.addHeads(g)
	}
	g.records = len(g.buf)
	clear(l.ends)
	for i := range batch {
		if err := l.add(g, &batch[i], batch[:i]); err != nil {
			return err
		}
	}
	if limit := l.opts.SegmentBytes / 4; g.headBytes > max(limit, l.headBytes) {
		return fmt.Errorf("%w: the states of all partitions need %d bytes, the limit is a quarter of SegmentBytes, %d: raise SegmentBytes",
			ErrTooLarge, g.headBytes, limit)
	}
	g.seal()
	return nil
}

// place returns where a group of size bytes goes. It waits until the next segment
// is prepared, if it is needed. The caller holds l.mu, which place releases while it
// waits.
func (l *Log) place(size int64) (s *segment, offset int64, err error) {
	for {
		if err := l.usable(); err != nil {
			return nil, 0, err
		}
		switch {
		case len(l.segments) > 0 && l.end+size <= l.current().size:
			return l.current(), l.end, nil
		case l.next != nil:
			return l.next, 0, nil
		case l.noSpace != nil:
			return nil, 0, l.noSpace
		}
		l.changed.Wait()
	}
}

// addHeads adds the heads to the first group of a segment. They repeat the end of
// the log and the state of every partition.
func (l *Log) addHeads(g *group) {
	for id, x := range l.partitions {
		if !x.blank() {
			last := x.last()
			g.buf = appendRecord(g.buf, g.seed, Record{Kind: kindHead, Partition: id, Epoch: last.Epoch, LSN: last.LSN, Data: x.state}, 0)
		}
	}
	g.headBytes = int64(len(g.buf) - groupHeader)
}

// ends describes the log of a partition within a batch: its last position, and the
// position up to which entries cannot be replaced.
type ends struct{ base, last partition.Position }

// add adds r to the group. It returns an error if r cannot follow the log and the
// records before it in the batch.
func (l *Log) add(g *group, r *Record, before []Record) error {
	if r.Partition == fillerPartition {
		return fmt.Errorf("%w: partition %d is reserved", ErrOrder, r.Partition)
	}
	x := l.partitions[r.Partition]
	e, known := l.ends[r.Partition]
	if !known && x != nil {
		e = ends{partition.Position{LSN: max(x.base.LSN, x.applied)}, x.last()}
	}
	if !known && (x == nil || x.blank()) {
		g.headBytes += recordHeader
	}
	var prevEpoch uint64
	switch r.Kind {
	case KindEntry:
		if r.LSN <= e.base.LSN || r.LSN > e.last.LSN+1 {
			return fmt.Errorf("%w: entry %d of partition %d, whose log goes from %d to %d: append an LSN above %d and at most %d, or reset",
				ErrOrder, r.LSN, r.Partition, e.base.LSN+1, e.last.LSN, e.base.LSN, e.last.LSN+1)
		}
		prevEpoch = e.last.Epoch
		if r.LSN <= e.last.LSN {
			prevEpoch = l.epochBefore(r, before)
		}
		e.last = r.position()
	case KindReset:
		e = ends{r.position(), r.position()}
	case KindState:
		g.headBytes += int64(len(r.Data))
		if x != nil {
			g.headBytes -= int64(min(len(r.Data), len(x.state)))
		}
	default:
		return fmt.Errorf("%w: a record of partition %d has kind %d", ErrOrder, r.Partition, r.Kind)
	}
	l.ends[r.Partition] = e
	g.buf = appendRecord(g.buf, g.seed, *r, prevEpoch)
	return nil
}

// epochBefore returns the epoch of the entry before r, which replaces others.
func (l *Log) epochBefore(r *Record, before []Record) uint64 {
	for i := len(before) - 1; i >= 0; i-- {
		if b := &before[i]; b.Partition == r.Partition && b.Kind != KindState && b.LSN == r.LSN-1 {
			return b.Epoch
		}
	}
	if x := l.partitions[r.Partition]; x != nil {
		return x.epoch(r.LSN - 1)
	}
	return 0
}

// index makes the records of the group, which is durable, a part of the log. The
// caller holds l.mu.
func (l *Log) index(batch []Record) {
	g := &l.group
	if g.offset == 0 {
		l.segments = append(l.segments, g.segment)
		l.next = nil
	}
	l.seq, l.end, l.headBytes = g.seq, g.end(), g.headBytes
	at := location{segment: g.segment.seq, offset: uint32(g.offset) + uint32(g.records), seed: g.seed}
	for i := range batch {
		r := &batch[i]
		at.length = uint32(recordSize(len(r.Data)))
		apply(l.partitions, r, at)
		if r.Kind == KindEntry {
			g.segment.partitions[r.Partition] = struct{}{}
		}
		at.offset += at.length
	}
	if g.offset == 0 || l.exceeds() {
		l.wakeRecycler()
	}
}

// apply updates the indexes for the record r at the given location.
func apply(partitions map[uint32]*index, r *Record, at location) {
	x := partitions[r.Partition]
	if x == nil {
		x = &index{}
		partitions[r.Partition] = x
	}
	switch r.Kind {
	case KindEntry:
		x.put(r.position(), at)
		x.commit = r.Commit
	case KindState:
		x.state = append(x.state[:0], r.Data...)
	case KindReset:
		x.reset(r.position())
	}
	if x.blank() && len(x.pins) == 0 {
		delete(partitions, r.Partition)
	}
}

func (l *Log) current() *segment { return l.segments[len(l.segments)-1] }
