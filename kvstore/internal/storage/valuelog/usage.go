package valuelog

import (
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Ref is the reference from a key to its record.
type Ref struct {
	Location
	keyHash uint32
}

// RefFrom returns the reference from a key to the location.
func (at Location) RefFrom(key []byte) Ref {
	return Ref{Location: at, keyHash: uint32(xxhash.Sum64(key))}
}

// Use records that the value at the location is in use. The log knows that already for
// values that were added since it was opened. Use reports whether the location exists.
func (l *Log) Use(at Ref) (exists bool) { return l.change(at, true) }

// Unuse records that the value at the location is not in use any more. Both calls can
// come in any order, while the values are being counted. Afterwards, Unuse ignores a value
// that is not in use, so that damaged keys cannot release the values of others.
func (l *Log) Unuse(at Ref) { l.change(at, false) }

// IsFree reports whether the location is in a file, and known to be unused.
func (l *Log) IsFree(at Location) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[at.File]
	return !l.counting && f != nil && !f.uses(at)
}

func (l *Log) change(at Ref, use bool) (exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[at.File]
	if f == nil {
		l.missing[at.File] = true
		return false
	}
	word, bit := f.start(at.Location)
	// The bit is flipped, so that Use and Unuse cancel each other in either order.
	switch {
	case use:
		f.used += int64(at.Length)
		f.keySum += at.keyHash
		*word ^= bit
	case l.counting || *word&bit != 0:
		f.used -= int64(at.Length)
		f.keySum -= at.keyHash
		*word ^= bit
	}
	return at.end() <= f.size
}

// start returns the bit for the record at the location.
func (f *file) start(at Location) (word *uint64, bit uint64) {
	bits := &f.short
	n := int(at.Offset / MinValue)
	if at.Length >= longRecord {
		bits = &f.long
		n = int(at.Offset / longRecord)
	}
	if missing := n/64 + 1 - len(*bits); missing > 0 {
		*bits = append(*bits, make([]uint64, missing)...)
	}
	return &(*bits)[n/64], 1 << (n % 64)
}

// unused reports whether the file is complete, and has no value in use.
func (f *file) unused() bool {
	set := func(word uint64) bool { return word != 0 }
	return f.written && f.used <= 0 && f.keySum == 0 && !slices.ContainsFunc(f.short, set) && !slices.ContainsFunc(f.long, set)
}

// uses reports whether the record at the location is in use.
func (f *file) uses(at Location) bool {
	word, bit := f.start(at)
	return *word&bit != 0
}

// Counted reports that the caller has called Use for all values that were in use when
// the log was opened.
func (l *Log) Counted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counting = false
}

// Newest returns the number of the newest file. Later files have higher numbers.
func (l *Log) Newest() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// Unused returns the files without a value in use. The caller removes them when
// nothing reads them any more.
func (l *Log) Unused() []uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []uint32
	for number, f := range l.files {
		if !l.counting && f.unused() {
			all = append(all, number)
		}
	}
	return all
}

// Remove deletes a file.
func (l *Log) Remove(number uint32) error {
	l.mu.Lock()
	f := l.files[number]
	if f != nil {
		l.size -= f.size
		delete(l.files, number)
	}
	l.mu.Unlock()
	if f == nil {
		return nil
	}
	return errors.Join(l.opts.FS.Remove(f.name), f.Close())
}

// UnusedBytes returns the size of the files that [Log.Unused] returns.
func (l *Log) UnusedBytes() (size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.files {
		if !l.counting && f.unused() {
			size += f.size
		}
	}
	return size
}

// UsedBytes returns the size of the records in use in a file.
func (l *Log) UsedBytes(number uint32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.files[number]; f != nil {
		return f.used
	}
	return 0
}

// Pressure says how urgently disk space is needed.
type Pressure int

const (
	// Ample lets the files take twice the space of their values together.
	Ample Pressure = iota
	// Scarce lets each file take twice the space of its values.
	Scarce
	// Tight lets a tenth of each file be unused.
	Tight
)

// minFileBytes is the size of the files of a log with few values.
const minFileBytes = 16 << 20

// fileBytes returns the size of a new file. Space is freed and kept in whole files, so a
// file takes at most an eighth of the values. The caller holds l.mu.
func (l *Log) fileBytes() int64 {
	return min(max(l.used()/8, minFileBytes), l.opts.FileBytes)
}

func (l *Log) used() (used int64) {
	for _, f := range l.files {
		used += f.used
	}
	return used
}

// Sparse returns a file whose remaining values should be moved to another one: the file
// with the smallest share of values in use, if that is too small for the pressure. It
// ignores files with more than maxUsed bytes in use.
//
// While space is ample, there is no such file before all files together take more than
// twice the space of their values, and half a file more. So values that change often
// become unused before they are moved.
func (l *Log) Sparse(pressure Pressure, maxUsed int64) (number uint32, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counting {
		return 0, false
	}
	var size int64
	small := l.smallFileBytes()
	least := 0.5
	if pressure == Tight {
		least = 0.9
	}
	for n, f := range l.files {
		if f.written && f.used <= 0 {
			size += f.size // it is removed when no snapshot shows its values
			continue
		}
		nominal := max(f.size, small)
		size += nominal
		share := float64(f.used) / float64(nominal)
		if f.written && f.movable() && f.used <= maxUsed && share < least {
			number = n
			least = share
			ok = true
		}
	}
	if pressure == Ample && size <= 2*l.used()+l.opts.FileBytes/2 {
		return 0, false
	}
	return number, ok
}

// smallFileBytes returns the size that a smaller file counts as, so that such files are merged. The
// caller holds l.mu.
func (l *Log) smallFileBytes() int64 {
	if len(l.files) >= l.opts.MaxFiles {
		return l.fileBytes() / 4
	}
	return min(leastUnused, l.opts.FileBytes/4)
}

// HasTooManyFiles reports whether the caller should not use more Writers than it must.
func (l *Log) HasTooManyFiles() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.files) >= l.opts.MaxFiles
}

// leastUnused is the size of a file without used values that is worth deleting.
const leastUnused = 1 << 20

// Wasteful returns the files that a Writer still adds to, and that consist mostly of unused
// values, or to a tenth if space is tight. Their space only comes back after [Writer.Close].
// Small files do not count, because each new one costs time.
func (l *Log) Wasteful(pressure Pressure) (numbers []uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, f := range l.files {
		if !f.written && f.wastes(pressure) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (f *file) wastes(pressure Pressure) bool {
	unused := f.size - f.used
	switch {
	case unused > max(f.used, f.limit/4):
		return true
	case unused < min(leastUnused, f.limit/16):
		return false
	case f.used <= 0:
		return true
	default:
		return pressure == Tight && unused > f.size/10
	}
}

// Movable reports whether a file exists, and an attempt to move its values may succeed: see [Log.Kept].
func (l *Log) Movable(number uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[number]
	return f != nil && f.movable()
}

func (f *file) movable() bool { return f.kept == 0 || f.used < f.kept/2 }

// Kept records that the remaining values of a file cannot be moved now. The file counts
// as sparse again when less than half of them are in use.
func (l *Log) Kept(number uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.files[number]; f != nil {
		f.kept = f.used
	}
}

// Sizes returns the size of all files, and of the records in use.
func (l *Log) Sizes() (size, used int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size, l.used()
}
