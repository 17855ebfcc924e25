package raftnode

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// termMargin separates the terms of a new cluster from those of the old one.
const termMargin = 1 << 20

// Restart replaces the history by one snapshot, in which the given servers vote. addrs has
// the host:port of each, by Raft ID. Raft must not be running. Call [Store.DropLog] next.
//
// The snapshot follows the last entry, in that entry's term. So servers that restart on their
// own machines elect the one that had the newest log, which sends its snapshot to the others.
// The state must be a pure function of the history, because equal positions count as equal.
func (s *Store) Restart(state []byte, addrs map[string]string) error {
	end, _, err := s.End()
	if err != nil {
		return err
	}
	term, err := s.checked.GetUint64([]byte(currentTerm))
	if err != nil {
		return err
	}
	if err := s.checked.SetUint64([]byte(currentTerm), max(term, end.Term+termMargin)); err != nil {
		return err
	}
	var config raft.Configuration
	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		config.Servers = append(config.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(PeerAddr(id, addrs[id]))})
	}
	meta := raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: end.Index + 1, Term: end.Term, Configuration: config, ConfigurationIndex: 1}
	return s.replaceSnapshots(meta, state)
}

// DropLog deletes all entries, which must precede the snapshot of [Store.Restart].
func (s *Store) DropLog() error {
	first, firstErr := s.checked.FirstIndex()
	last, err := s.checked.LastIndex()
	if err = errors.Join(firstErr, err); err != nil || last == 0 {
		return err
	}
	return s.checked.DeleteRange(first, last)
}

// End returns the position of the last entry or snapshot. It also returns when the leader
// wrote the last entry, or the zero time if the log is empty. Raft must not be running.
func (s *Store) End() (end LogEnd, written time.Time, err error) {
	snapshot, last, err := s.extent()
	var entry raft.Log
	if err == nil && last > 0 {
		err = s.checked.readEntry(last, &entry)
	}
	if snapshot.Index >= last {
		return LogEnd{Term: snapshot.Term, Index: snapshot.Index}, entry.AppendedAt, err
	}
	return LogEnd{Term: entry.Term, Index: last}, entry.AppendedAt, err
}

// Voters returns the Raft IDs of the servers that vote. Raft must not be running.
func (s *Store) Voters() (ids []string, err error) {
	config, err := s.configuration()
	for _, server := range config.Servers {
		if server.Suffrage == raft.Voter {
			ids = append(ids, string(server.ID))
		}
	}
	return ids, err
}
