package raftnode

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
)

// Addresses returns the host:port with which each server joined, by Raft ID. Raft must not
// be running.
func (s *Store) Addresses() (map[string]string, error) {
	config, err := s.configuration()
	if err != nil {
		return nil, fault.DataDir("Raft log cannot be read: %w: restore it, or start with an empty directory", err)
	}
	addrs := make(map[string]string)
	for _, server := range config.Servers {
		_, addrs[string(server.ID)] = SplitPeerAddr(string(server.Address))
	}
	return addrs, nil
}

// configuration returns the newest configuration in the log, or else that of the snapshot.
func (s *Store) configuration() (raft.Configuration, error) {
	snapshots, listErr := s.snapshots.List()
	last, err := s.checked.LastIndex()
	if err = errors.Join(listErr, err); err != nil {
		return raft.Configuration{}, err
	}
	var newest raft.SnapshotMeta
	if len(snapshots) > 0 {
		newest = *snapshots[0]
	}
	for i := last; i > newest.Index; i-- {
		var entry raft.Log
		if err := s.checked.readEntry(i, &entry); err != nil {
			return raft.Configuration{}, err
		}
		if entry.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(entry.Data), nil
		}
	}
	return newest.Configuration, nil
}
