package raftnode

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/fault"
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

// Replay applies the snapshot and the whole log to a state machine, including entries that
// may not be committed. Raft must not be running.
func (s *Store) Replay(fsm raft.FSM) error {
	snapshot, last, err := s.extent()
	if err != nil {
		return err
	}
	if snapshot.ID != "" {
		_, source, err := s.snapshots.Open(snapshot.ID)
		if err != nil {
			return err
		}
		if err := fsm.Restore(source); err != nil {
			return err
		}
	}
	for i := snapshot.Index + 1; i <= last; i++ {
		var entry raft.Log
		if err := s.checked.readEntry(i, &entry); err != nil {
			return err
		}
		if entry.Type == raft.LogCommand {
			fsm.Apply(&entry)
		}
	}
	return nil
}

// extent returns the newest snapshot, which is zero if there is none, and the end of the log.
func (s *Store) extent() (snapshot raft.SnapshotMeta, last uint64, err error) {
	all, listErr := s.snapshots.List()
	if len(all) > 0 {
		snapshot = *all[0]
	}
	last, err = s.checked.LastIndex()
	return snapshot, last, errors.Join(listErr, err)
}

// configuration returns the newest configuration in the log, or else that of the snapshot.
func (s *Store) configuration() (raft.Configuration, error) {
	newest, last, err := s.extent()
	if err != nil {
		return raft.Configuration{}, err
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
