package valuelog

import "math"

// This file tracks the values of partitions that have left the node. Overwritten values may stay until
// half of the log is unused. Dropped ones may not, because operators move partitions to free space.

// droppedShare limits the write amplification: a file is rewritten only if 1/droppedShare of it is dropped.
const droppedShare = 32

// Drop is like [Log.Unuse], and also asks for the space of the values back.
func (l *Log) Drop(values []Ref) {
	for _, at := range values {
		l.Unuse(at)
	}
	l.markDropped(values, math.MaxUint32)
}

// DropUncounted is Drop for values from before [Open] that were never passed to [Log.Use]. Their
// files may have been removed, and newer files may have the same numbers.
func (l *Log) DropUncounted(values []Ref) { l.markDropped(values, l.lastAtOpen) }

func (l *Log) markDropped(values []Ref, newestFile uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range values {
		if f := l.files[at.File]; f != nil && at.File <= newestFile {
			f.dropped += int64(at.Length)
		}
	}
}

// reclaimable returns the bytes that the file should free because of its dropped values, or 0.
func (f *file) reclaimable() int64 {
	unused := f.size - f.used
	switch {
	case f.dropped == 0:
		return 0
	case f.used <= 0:
		return f.size
	case min(f.dropped, unused) >= f.size/droppedShare:
		return unused
	default:
		return 0
	}
}

// ReclaimableBytes returns the space that dropped values are still going to free. That includes
// files that wait for the repair of a corrupt record.
func (l *Log) ReclaimableBytes() (bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counting {
		return 0
	}
	for _, f := range l.files {
		bytes += f.reclaimable()
	}
	return bytes
}

// MostDropped returns the file whose rewrite frees the largest share of dropped values. It ignores
// files with more than maxUsed bytes in use. A Writer may still add to the file.
func (l *Log) MostDropped(maxUsed int64) (number uint32, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counting {
		return 0, false
	}
	var best float64
	for n, f := range l.files {
		if f.size == 0 || !f.movable() || f.used > max(maxUsed, 0) || f.written && f.used <= 0 {
			continue
		}
		if share := float64(f.reclaimable()) / float64(f.size); share > best {
			number = n
			best = share
		}
	}
	return number, best > 0
}
