package wal

import (
	"fmt"
	"math"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// spanWaste is the maximum number of unneeded bytes between two records that Read
// fetches with one call.
const spanWaste = 4 << 10

// Read returns entries of partition in order, starting at LSN from. It returns at
// least one entry and at most maxBytes, where each entry counts with its record
// header of 45 bytes. It returns none if from is above the last durable entry. The
// caller owns the data.
//
// Read returns [ErrTruncated] if the log no longer holds the entry from, and a
// [*CorruptError] if the records on disk are damaged.
func (l *Log) Read(partition uint32, from uint64, maxBytes int) ([]Entry, error) {
	return l.read(partition, from, maxBytes, math.MaxInt)
}

// briefReads is the maximum number of disk reads in one call of ReadBriefly.
const briefReads = 8

// ReadBriefly is like Read, and returns fewer entries if they are scattered. All partitions share
// the log, so each entry may need its own disk read.
func (l *Log) ReadBriefly(partition uint32, from uint64, maxBytes int) ([]Entry, error) {
	return l.read(partition, from, maxBytes, briefReads)
}

func (l *Log) read(partition uint32, from uint64, maxBytes, maxReads int) ([]Entry, error) {
	r, err := l.locate(partition, from, maxBytes, maxReads)
	if err != nil || len(r.entries) == 0 {
		return nil, err
	}
	defer l.release(r.pieces)
	for i := range r.pieces {
		if err := r.fetch(&r.pieces[i]); err != nil {
			return nil, err
		}
	}
	return r.entries, nil
}

// reading is the state of one call of Read.
type reading struct {
	partition uint32
	entries   []Entry
	where     []location
	pieces    []piece
	// newest is the location of the partition's last entry.
	newest location
}

// piece is a range of entries that are close together in one file, and are fetched
// with one call.
type piece struct {
	segment     *segment
	first, next int
}

// locate finds the locations of the entries. It holds l.mu, so that fetching them
// does not need the lock.
func (l *Log) locate(partition uint32, from uint64, maxBytes, maxReads int) (*reading, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, err
	}
	r := &reading{partition: partition}
	x := l.partitions[partition]
	if x == nil {
		x = &index{}
	}
	if from <= x.base.LSN {
		return nil, fmt.Errorf("%w: entry %d of partition %d, the first one held is %d", ErrTruncated, from, partition, x.base.LSN+1)
	}
	if len(x.where) > 0 {
		r.newest = x.where[len(x.where)-1]
	}
	for lsn, size := from, 0; lsn <= x.last().LSN; lsn++ {
		at := x.where[lsn-x.base.LSN-1]
		size += int(at.length)
		if len(r.entries) > 0 && size > maxBytes {
			break
		}
		i := len(r.where)
		switch n := len(r.pieces); {
		case n > 0 && r.joins(&r.pieces[n-1], at):
			r.pieces[n-1].next = i + 1
		case n == maxReads:
			return r, nil
		default:
			s := l.segments[at.segment-l.segments[0].seq]
			s.readers++
			r.pieces = append(r.pieces, piece{s, i, i + 1})
		}
		r.where = append(r.where, at)
		r.entries = append(r.entries, Entry{Epoch: x.epoch(lsn), LSN: lsn})
	}
	return r, nil
}

// joins reports whether the record at the location should be fetched together with
// p.
func (r *reading) joins(p *piece, at location) bool {
	last := r.where[p.next-1]
	return p.segment.seq == at.segment && int64(at.offset)-int64(last.offset)-int64(last.length) <= spanWaste
}

func (l *Log) release(pieces []piece) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range pieces {
		pieces[i].segment.readers--
	}
	if l.closing {
		l.changed.Broadcast()
	}
	if l.exceeds() {
		l.wakeRecycler()
	}
}

// isFarBehind reports whether to read ahead from a location. A reader that catches up then needs few
// disk reads, and never loads blocks that are being written.
func (r *reading) isFarBehind(at location) bool {
	return at.segment < r.newest.segment || r.newest.offset-at.offset > durablefs.AroundBytes
}

func (r *reading) fetch(p *piece) error {
	start := int64(r.where[p.first].offset)
	last := r.where[p.next-1]
	buf := make([]byte, int64(last.offset)+int64(last.length)-start)
	read := p.segment.file.ReadAt
	if r.isFarBehind(last) {
		read = p.segment.file.ReadAround
	}
	if _, err := read(buf, start); err != nil {
		return fmt.Errorf("wal: read %s: %w", p.segment.name, err)
	}
	for i := p.first; i < p.next; i++ {
		at, e := r.where[i], &r.entries[i]
		rec, _, rest, err := cutRecord(buf[int64(at.offset)-start:][:at.length], at.seed)
		if err != nil || len(rest) > 0 || rec.Partition != r.partition || rec.position() != (partition.Position{Epoch: e.Epoch, LSN: e.LSN}) {
			return &CorruptError{p.segment.name, int64(at.offset), fmt.Sprintf("not entry %d of partition %d", e.LSN, r.partition)}
		}
		e.Data = rec.Data
	}
	return nil
}

// DataBytes returns the size of the data in the entries first to last, as far as the log holds them.
func (l *Log) DataBytes(partition uint32, first, last uint64) (bytes uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.partitions[partition]
	if x == nil {
		return 0
	}
	last = min(last, x.last().LSN)
	for lsn := max(first, x.base.LSN+1); lsn <= last; lsn++ {
		bytes += uint64(x.where[lsn-x.base.LSN-1].length - recordHeader)
	}
	return bytes
}
