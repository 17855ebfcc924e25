package storage

import "math"

// reader describes an open [Snapshot] or [ReadSnapshot], whose data must stay on the disk.
type reader struct {
	// opened is the value of Store.opened before the snapshot was taken.
	opened uint64
	// newestFile is the newest file of the value log after it was taken.
	newestFile uint32
}

// shows reports whether the reader may show values of a file. unusedAt is the value of
// Store.opened at a time when no current data used the file any more.
func (r reader) shows(file uint32, unusedAt uint64) bool {
	return r.opened <= unusedAt && file <= r.newestFile
}

// opening registers a Snapshot or ReadSnapshot, before it reads anything. The caller calls
// taken when the snapshot has its transaction. hasClosed removes it.
func (s *Store) opening(snapshot any) (taken func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened++
	r := reader{opened: s.opened, newestFile: math.MaxUint32}
	s.readers[snapshot] = r
	return func() {
		r.newestFile = s.values.Newest()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.readers[snapshot] = r
	}
}

func (s *Store) hasClosed(snapshot any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.readers, snapshot)
	signal(s.unused)
}
