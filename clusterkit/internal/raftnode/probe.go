package raftnode

import (
	"errors"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// probeFile lies beside the log. Its content has no meaning. A write to the log's own file would
// cost several times as many bytes.
const probeFile = "probe"

// Probe writes one sector to the disk of the log, and waits until it is durable. It counts as a write
// of the log: it shows a disk that hangs, and a failed sync ends the node.
func (s *Store) Probe() error {
	return s.writes.track(func() error {
		file, err := durablefs.OS.Open(filepath.Join(filepath.Dir(s.checked.path), probeFile), true)
		if err != nil {
			return err
		}
		if _, err := file.WriteAt(make([]byte, durablefs.Sector), 0); err != nil {
			return errors.Join(err, file.Close())
		}
		return errors.Join(s.guard.write(file.Sync), file.Close())
	})
}
