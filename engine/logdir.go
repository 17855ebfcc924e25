package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// This file opens the log in the directory of a node. logdir_inspect.go reads the log of a stopped
// node, for tools. In both files, dir is the Dir of the engine's Options.

// A log that has lost its end is repaired from the other replicas. If there are none, the node
// must not start: it would report the lost keys as absent. It has no map at that time, so the
// log remembers which case applies.

// logOptions returns the places of the log's files.
func logOptions(dir string) wal.Options {
	return wal.Options{Dir: filepath.Join(dir, "log"), HighWaterFile: filepath.Join(dir, "high-water")}
}

// logDirOptions configures [openLogDir].
type logDirOptions struct {
	// MustExist says that the node has had a log before.
	MustExist bool
	// RetainBytes and FS are those of [wal.Options].
	RetainBytes int64
	FS          durablefs.FS
	// Logger is required.
	Logger *slog.Logger
}

// openLogDir opens the log of a node, and logs what it has lost.
func openLogDir(dir string, opts logDirOptions) (*wal.Log, *wal.Recovery, error) {
	o := logOptions(dir)
	o.MustExist = opts.MustExist
	o.RetainBytes = opts.RetainBytes
	o.FS = opts.FS
	o.Logger = opts.Logger
	log, found, err := wal.Open(o)
	if errors.Is(err, wal.ErrCorrupt) {
		return nil, nil, fmt.Errorf("%w: %w; the log is unchanged: put its files back, or restore a backup. "+
			"If other nodes have copies of all partitions, remove the whole data directory so that this node copies them", clusterkit.ErrDataDir, err)
	}
	if err != nil {
		return nil, nil, err
	}
	if found.Loss != "" {
		opts.Logger.Error(LostEndWarning, "reason", found.Loss, "damaged_files", found.KeptIn)
	}
	return log, found, nil
}

// LostEndWarning is the warning of a node whose log has lost its end.
const LostEndWarning = "the log had lost acknowledged writes when this node started: check its disk. " +
	"They are missing unless another replica still had them; a restart clears this warning"

// IsReplicated reports whether each partition that counts on a disk has another in-sync copy.
func IsReplicated(m *clusterkit.Map, node, store string) bool {
	for i := range m.Partitions {
		inSync := m.Partitions[i].InSync
		if len(inSync) == 1 && inSync[0].Node == node && inSync[0].Store == store {
			return false
		}
	}
	return true
}
