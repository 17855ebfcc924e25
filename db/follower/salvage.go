package follower

import (
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// This file keeps the items that the library removes from the storage without proof that they
// are outdated. It does not merge them, because clients may have relied on their absence.

// largeBytes is the size from which the file of discarded writes causes a warning.
const largeBytes = 256 << 20

// Salvage has the saved items of a node. Its methods may be called concurrently.
type Salvage struct {
	lost, discarded file
	log             *slog.Logger
}

// NewSalvage returns the files of a data directory. Each is created with its first item.
func NewSalvage(dataDir string, log *slog.Logger) *Salvage {
	return &Salvage{
		lost:      file{path: filepath.Join(dataDir, "clusterkit-lost-writes.jsonl")},
		discarded: file{path: filepath.Join(dataDir, "clusterkit-discarded-writes.jsonl")},
		log:       log,
	}
}

// SaveLost durably saves items that their partition has lost.
func (f *Salvage) SaveLost(partitionID string, items []appdata.Item) error {
	if _, exists := f.lost.stat(); !exists {
		f.log.Error("data loss: a partition has continued without writes that this node has", "partition_id", partitionID, "saved_in", f.lost.path)
	}
	return f.lost.save(partitionID, items)
}

// SaveDiscarded durably saves items that are probably outdated. Any crash can leave such an item, so
// it causes no warning.
func (f *Salvage) SaveDiscarded(partitionID string, items []appdata.Item) error {
	f.log.Info("discarding items that are probably outdated", "partition_id", partitionID, "items", len(items), "saved_in", f.discarded.path)
	return f.discarded.save(partitionID, items)
}

// Warnings names the files that need an operator.
func (f *Salvage) Warnings() (warnings []string) {
	_, hasLost := f.lost.stat()
	if hasLost {
		warnings = append(warnings, "possible data loss: partitions have continued without items that this node had, which are saved in "+
			f.lost.path+": write those again that you need, and then remove the file")
	}
	if size, _ := f.discarded.stat(); hasLost && size > 0 {
		warnings = append(warnings, "the last writes before that loss may be in "+f.discarded.path)
	} else if size >= largeBytes {
		warnings = append(warnings, fmt.Sprintf("%s has %d MiB of items that are probably outdated: remove the file unless you miss data", f.discarded.path, size>>20))
	}
	return warnings
}
