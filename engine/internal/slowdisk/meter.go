package slowdisk

import (
	"sync"
	"time"
)

const (
	// largeWrite is a size that a write reaches only with one large entry. Such a write takes long on
	// any disk, and its peers may be writing as many bytes in small writes. So it counts as one write
	// for each partBytes.
	largeWrite = 6 << 20
	partBytes  = 1 << 20
)

// Meter times the writes to the log, which run one after another. The zero value is ready
// for use.
type Meter struct {
	mu sync.Mutex
	// began is the start of the write in progress, or zero. size is its number of bytes.
	began time.Time
	size  int64
	// The other fields sum up the writes that have ended since the last sample. used
	// counts those that were no probes.
	writes, used int
	bytes        int64
	took         time.Duration
}

// Begin records that a write begins. bytes is 0 for a probe.
func (m *Meter) Begin(bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.began = time.Now()
	m.size = int64(bytes)
}

// End records that the write has ended.
func (m *Meter) End() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writes += m.parts()
	if m.size > 0 {
		m.used++
	}
	m.bytes += m.size
	m.took += time.Since(m.began)
	m.began = time.Time{}
}

// parts returns as how many writes the one in progress counts. The caller holds m.mu.
func (m *Meter) parts() int {
	if m.size < largeWrite {
		return 1
	}
	return int(m.size / partBytes)
}

// take returns the sample since the last call, and how many of its writes were no probes. A
// write that is overdue counts before it ends, so a disk that hangs has samples too. ok is
// false if there was nothing to measure.
func (m *Meter) take() (s Sample, used int, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Bytes = m.bytes
	used = m.used
	ok = m.writes > 0
	if ok {
		s.Latency = m.took / time.Duration(m.writes)
	}
	m.writes = 0
	m.used = 0
	m.bytes = 0
	m.took = 0

	if age := time.Since(m.began); !m.began.IsZero() && age >= Interval {
		s.Latency = max(s.Latency, age/time.Duration(m.parts()))
		ok = true
		if m.size > 0 {
			used++
		}
	}
	return s, used, ok
}
