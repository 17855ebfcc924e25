package engine

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/wal"
)

// A log that has lost its end is repaired from the other replicas. If there are none, the node
// must not start: it would report the lost keys as absent. It has no map at that time, so the
// log remembers which case applies.

// logOptions returns the places of the log's files. dir is [Options.Dir].
func logOptions(dir string) wal.Options {
	return wal.Options{Dir: filepath.Join(dir, "log"), HighWaterFile: filepath.Join(dir, "high-water")}
}

// openLog opens the log of the node, and reports what it has lost.
func (n *Node) openLog(opts Options) (*wal.Log, *wal.Recovery, error) {
	o := logOptions(opts.Dir)
	o.MustExist = opts.Cluster.Returning()
	o.RetainBytes = opts.LogRetainBytes
	o.FS = opts.LogFS
	o.Logger = n.log
	log, found, err := wal.Open(o)
	if errors.Is(err, wal.ErrCorrupt) {
		return nil, nil, fmt.Errorf("%w: %w; the log is unchanged: put its files back, or restore a backup. "+
			"If other nodes have copies of all partitions, remove the whole data directory so that this node copies them", clusterkit.ErrDataDir, err)
	}
	if err != nil {
		return nil, nil, err
	}
	if found.Loss != "" {
		n.log.Error(lostEndWarning, "reason", found.Loss, "damaged_files", found.KeptIn)
		n.AddWarnings(func() []string { return []string{lostEndWarning} })
	}
	return log, found, nil
}

const lostEndWarning = "the log had lost acknowledged writes when this node started: check its disk. " +
	"They are missing unless another copy still had them; a restart ends this warning"

// isReplicated reports whether each partition that counts on this node has another in-sync copy.
func (n *Node) isReplicated(m *clusterkit.Map) bool {
	for i := range m.Partitions {
		inSync := m.Partitions[i].InSync
		if len(inSync) == 1 && inSync[0].Node == n.self.Node && inSync[0].Store == n.self.Store {
			return false
		}
	}
	return true
}
