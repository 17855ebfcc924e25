package guard

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// reason is a set of reasons why the next process must not trust the tables.
type reason uint8

const (
	runningCompaction reason = 1 << iota
	uncheckedCompaction
	// doubtfulManifest: Badger has reported an error, see [Guard.Prepare].
	doubtfulManifest
	// unmendedTables: a compaction may crash on a damaged block.
	unmendedTables
)

// flagFile is an empty file that exists while there is a reason for it.
type flagFile struct {
	path string

	mu      sync.Mutex // orders the changes of the file
	reasons reason
}

func (f *flagFile) open(dir string) {
	f.path = filepath.Join(dir, "UNCHECKED")
	if _, err := os.Stat(f.path); !errors.Is(err, fs.ErrNotExist) {
		f.reasons = uncheckedCompaction
	}
}

func (f *flagFile) has(why reason) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reasons&why != 0
}

func (f *flagFile) set(why reason) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reasons |= why
	if err := os.WriteFile(f.path, nil, 0o600); err != nil {
		return err
	}
	return durablefs.OS.SyncDir(filepath.Dir(f.path))
}

func (f *flagFile) clear(why reason) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reasons &^= why
	if f.reasons == 0 {
		_ = os.Remove(f.path) // a flag file that stays only delays the next start
	}
}
