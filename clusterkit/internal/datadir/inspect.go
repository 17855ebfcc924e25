package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Inspect is like [Read], and also refuses the directory of another node, and one whose Raft
// files are gone.
func Inspect(path, nodeID string) (Identity, error) {
	id, err := Read(path)
	if err != nil || id.Store == "" {
		return id, err
	}
	if id.NodeID != nodeID {
		return id, errOtherNode(path, id.NodeID, nodeID)
	}
	raft := (&Dir{Path: path}).RaftDir()
	snapshots, _ := os.ReadDir(filepath.Join(raft, "snapshots")) // Raft reports what it cannot read
	_, err = os.Stat(filepath.Join(raft, "raft.db"))
	if errors.Is(err, fs.ErrNotExist) && len(snapshots) == 0 && id.Incarnation > 0 && !id.IsProtocol0() {
		return id, LostRaftLog(path)
	}
	return id, nil
}

// LostRaftLog returns the error for a node that has had a session, and has no Raft log.
func LostRaftLog(path string) error {
	return fault.DataDir("%q has lost its Raft log, which records how this node voted: restore it, or start with an empty directory", path)
}

func errOtherNode(path, owner, nodeID string) error {
	return fault.DataDir("%q belongs to node %q, but NodeID is %q: correct one of the two", path, owner, nodeID)
}
