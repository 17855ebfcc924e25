package valuelog

import (
	"cmp"
	"slices"
)

const (
	// MaxReadBytes limits one read of a [Batch]. Cloud volumes count a larger read as several.
	MaxReadBytes = 256 << 10
	// maxGapBytes is how many unwanted bytes a Batch reads between two records to save a read.
	maxGapBytes = 16 << 10
	// maxBufferedBytes is the size above which a record is worth a read of its own.
	maxBufferedBytes = 32 << 10
)

// Buffered reports whether a [Batch] reads the record together with its neighbors. The value then
// lies in the Batch's memory.
func (at Location) Buffered() bool { return at.Length > 0 && at.Length <= maxBufferedBytes }

// Batch reads many records with few system calls and device reads. The caller first adds all
// locations, and then asks for the values in any order. The Batch groups neighboring records into
// extents, and reads an extent when the first of its values is needed. So no call takes long.
//
// Only one goroutine may use a Batch at a time.
type Batch struct {
	log     *Log
	records []batchRecord

	// plan fills the next fields.
	planned bool
	// sorted has the buffered records in their order on disk.
	sorted  []diskOrder
	extents []extent
	// buffer has the records in that order too, without the gaps between them.
	buffer []byte
	// scratch receives an extent that has gaps.
	scratch []byte

	reads int
}

type batchRecord struct {
	at Location
	// extent is an index into Batch.extents, and start is an offset into Batch.buffer.
	extent, start uint32
}

// diskOrder is the sort key of the record with an index: its file, and then its offset.
type diskOrder struct {
	position uint64
	index    uint32
}

// extent is a range of one file that takes a single read.
type extent struct {
	file       uint32
	start, end int64
	// Its records are Batch.sorted[first:first+count], and have recordBytes together.
	first, count int
	recordBytes  int
	// tried is set after the read, and loaded if that has succeeded.
	tried, loaded bool
}

// canTake reports whether the extent should grow to include a record.
func (e *extent) canTake(at Location) bool {
	gap := int64(at.Offset) - e.end
	return at.File == e.file && gap >= 0 && gap <= maxGapBytes && at.end()-e.start <= MaxReadBytes
}

// NewBatch returns an empty Batch.
func (l *Log) NewBatch() *Batch { return &Batch{log: l} }

// Reset empties the Batch, and keeps its memory. The buffered values become invalid.
func (b *Batch) Reset() {
	b.records = b.records[:0]
	b.planned = false
}

// Add adds a record, which gets the next index from 0. The zero Location only takes an index.
func (b *Batch) Add(at Location) { b.records = append(b.records, batchRecord{at: at}) }

// Value is like [Log.Read] for the record with an index. If the record is [Location.Buffered], the
// value is valid until Reset. Otherwise the caller owns it.
func (b *Batch) Value(index int, key []byte) ([]byte, error) {
	b.plan()
	r := b.records[index]
	if r.at.Buffered() && b.load(&b.extents[r.extent]) {
		found, value, ok := parse(b.buffer[r.start:][:r.at.Length])
		if ok && string(found) == string(key) {
			return value, nil
		}
	}
	// After a failure, the single read shows whether this very record is corrupt.
	b.reads++
	return b.log.Read(key, r.at)
}

// Reads returns the number of reads since NewBatch.
func (b *Batch) Reads() int { return b.reads }

// Cost is the work of reading some records.
type Cost struct{ Reads, Bytes int }

// Costs returns what the buffered records cost, in total and in each file. It reads nothing.
func (b *Batch) Costs() (total Cost, byFile map[uint32]Cost) {
	b.plan()
	byFile = map[uint32]Cost{}
	for _, e := range b.extents {
		total = total.with(e)
		byFile[e.file] = byFile[e.file].with(e)
	}
	return total, byFile
}

func (c Cost) with(e extent) Cost { return Cost{Reads: c.Reads + 1, Bytes: c.Bytes + e.recordBytes} }

// plan groups the records into extents, unless it has done so already.
func (b *Batch) plan() {
	if b.planned {
		return
	}
	b.planned = true
	b.sort()
	b.extents = b.extents[:0]
	b.buffer = b.buffer[:0]
	var start uint32
	for i, next := range b.sorted {
		r := &b.records[next.index]
		if i == 0 || !b.extents[len(b.extents)-1].canTake(r.at) {
			b.extents = append(b.extents, extent{file: r.at.File, start: int64(r.at.Offset), first: i})
		}
		r.extent = uint32(len(b.extents) - 1)
		r.start = start
		start += r.at.Length

		e := &b.extents[r.extent]
		e.end = r.at.end()
		e.count++
		e.recordBytes += int(r.at.Length)
	}
}

func (b *Batch) sort() {
	b.sorted = slices.Grow(b.sorted[:0], len(b.records))
	for i, r := range b.records {
		if r.at.Buffered() {
			position := uint64(r.at.File)<<32 | uint64(r.at.Offset)
			b.sorted = append(b.sorted, diskOrder{position: position, index: uint32(i)})
		}
	}
	slices.SortFunc(b.sorted, func(x, y diskOrder) int { return cmp.Compare(x.position, y.position) })
}

// load reads an extent at the first call, and reports whether its records are in the buffer.
func (b *Batch) load(e *extent) bool {
	if !e.tried {
		e.tried = true
		e.loaded = b.read(e) == nil
	}
	return e.loaded
}

func (b *Batch) read(e *extent) error {
	if len(b.buffer) == 0 {
		last := b.records[b.sorted[len(b.sorted)-1].index]
		b.buffer = resized(b.buffer, int(last.start+last.at.Length))
	}
	b.reads++
	members := b.sorted[e.first:][:e.count]
	length := int(e.end - e.start)
	if length == e.recordBytes {
		start := b.records[members[0].index].start
		return b.log.readExtent(b.buffer[start:][:length], e.file, e.start)
	}
	b.scratch = resized(b.scratch, length)
	if err := b.log.readExtent(b.scratch, e.file, e.start); err != nil {
		return err
	}
	for _, member := range members {
		r := b.records[member.index]
		copy(b.buffer[r.start:], b.scratch[int64(r.at.Offset)-e.start:][:r.at.Length])
	}
	return nil
}

// resized returns a buffer of n bytes with any content. A new one has a margin for the next use.
func resized(buffer []byte, n int) []byte {
	if n <= cap(buffer) {
		return buffer[:n]
	}
	return make([]byte, n, n+n/16)
}

// readExtent fills p from a file.
func (l *Log) readExtent(p []byte, number uint32, offset int64) error {
	l.mu.Lock()
	f := l.files[number]
	fitsCache := l.size <= l.opts.CacheBytes
	l.mu.Unlock()
	if f == nil {
		return ErrRemoved
	}
	read := f.ReadAt
	if fitsCache {
		read = f.ReadAround
	}
	_, err := read(p, offset)
	return err
}
