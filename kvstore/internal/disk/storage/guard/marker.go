package guard

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
)

// reason is a set of reasons why the next process must not trust the tables.
type reason uint8

const (
	runningCompaction reason = 1 << iota
	uncheckedCompaction
	// doubtfulManifest: Badger has reported an error, see [Guard.CheckManifest].
	doubtfulManifest
	// unmendedTables: a compaction may crash on a damaged block.
	unmendedTables
)

// marker is an empty file that exists while there is a reason for it.
type marker struct {
	path string

	mu      sync.Mutex // orders the changes of the file
	reasons reason
}

func (m *marker) open(dir string) {
	m.path = filepath.Join(dir, "UNCHECKED")
	if _, err := os.Stat(m.path); !errors.Is(err, fs.ErrNotExist) {
		m.reasons = uncheckedCompaction
	}
}

func (m *marker) has(why reason) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reasons&why != 0
}

func (m *marker) set(why reason) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reasons |= why
	if err := os.WriteFile(m.path, nil, 0o600); err != nil {
		return err
	}
	return durable.OS.SyncDir(filepath.Dir(m.path))
}

func (m *marker) clear(why reason) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reasons &^= why
	if m.reasons == 0 {
		_ = os.Remove(m.path) // a marker that stays only delays the next start
	}
}
