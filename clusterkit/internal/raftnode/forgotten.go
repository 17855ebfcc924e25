package raftnode

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// A quorum forgets committed entries if one voter is restored from an older disk while the other
// servers with these entries are unreachable. When such a server returns, Raft replaces the entries
// in its log. But Raft never applies an index twice, so a server that has already applied them
// would keep a different map. It must restart, and replay its log.

var errForgotten = errors.New("the cluster has lost Raft entries that this node has applied, probably because another node was restored from an older disk")

// checkAppend stops the node, and returns an error, if a request would replace an applied entry.
func (s *Store) checkAppend(request any) error {
	args, appends := request.(*raft.AppendEntriesRequest)
	if !appends {
		return nil
	}
	entry := s.firstConflict(args.Entries)
	if entry == nil {
		return nil
	}
	term, err := s.stable.GetUint64([]byte(currentTerm))
	if err != nil || args.Term < term {
		return err // Raft rejects a deposed leader
	}
	applied, err := s.lastApplied()
	if err != nil {
		return err
	}
	// Terms never fall along a log. So a higher term proves that the leader lacks the applied entry.
	if entry.Index > applied.Index || entry.Term <= applied.Term {
		return nil
	}
	cause := fmt.Errorf("%w: restart this node with its data directory", errForgotten)
	if err := s.dropSnapshotsFrom(entry.Index); err != nil {
		cause = fault.DataDir("%w, and %w: keep this directory, which may have the only copy of some writes, and start the node with an empty one", errForgotten, err)
	}
	s.checked.failed(cause)
	return cause
}

// firstConflict returns the first entry whose index has another term in the local log, or nil.
func (s *Store) firstConflict(entries []*raft.Log) *raft.Log {
	for _, entry := range entries {
		var local raft.Log
		if s.checked.readEntry(entry.Index, &local) != nil {
			break // the log ends here, or Raft will report the error
		}
		if local.Term != entry.Term {
			return entry
		}
	}
	return nil
}

// lastApplied returns the position of the last entry that the state machine has received.
func (s *Store) lastApplied() (LogEnd, error) {
	snapshot, _, err := s.extent()
	if err != nil {
		return LogEnd{}, err
	}
	r := s.running.Load()
	if r == nil || r.AppliedIndex() <= snapshot.Index {
		return LogEnd{Term: snapshot.Term, Index: snapshot.Index}, nil
	}
	var entry raft.Log
	err = s.checked.readEntry(r.AppliedIndex(), &entry)
	return LogEnd{Term: entry.Term, Index: entry.Index}, err
}

// dropSnapshotsFrom removes the snapshots that include an index. It changes nothing unless the log
// and an older snapshot can replace them.
func (s *Store) dropSnapshotsFrom(index uint64) error {
	snapshots, err := s.snapshots.List() // newest first
	if err != nil {
		return err
	}
	replayFrom := uint64(1)
	if kept := slices.IndexFunc(snapshots, func(m *raft.SnapshotMeta) bool { return m.Index < index }); kept >= 0 {
		replayFrom = snapshots[kept].Index + 1
		snapshots = snapshots[:kept]
	}
	if err := s.checked.readEntry(replayFrom, new(raft.Log)); err != nil {
		return fmt.Errorf("the Raft log cannot be replayed from entry %d: %w", replayFrom, err)
	}
	dir := filepath.Join(filepath.Dir(s.checked.path), "snapshots")
	for _, snapshot := range snapshots {
		// The rename is atomic, and the next start deletes the snapshot as an unfinished one.
		path := filepath.Join(dir, snapshot.ID)
		if err := os.Rename(path, path+".tmp"); err != nil {
			return err
		}
	}
	return durablefs.OS.SyncDir(dir)
}
