package raftnode

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// Edits return the replacements for [Store.Rewrite]. Each must be deterministic, and must
// leave its own results unchanged.
type Edits struct {
	Command  func([]byte) ([]byte, error)
	Snapshot func(io.Reader) ([]byte, error)
	// Address gets the host:port of each server in each configuration.
	Address func(string) string
}

// Rewrite edits the log and the snapshot while Raft does not run. Indexes, terms and votes
// stay, so the logs of servers with the same edits still match. After a crash, a second
// call completes the work.
func (s *Store) Rewrite(e Edits) error {
	if err := s.rewriteSnapshot(e); err != nil {
		return err
	}
	first, firstErr := s.checked.FirstIndex()
	last, err := s.checked.LastIndex()
	if err = errors.Join(firstErr, err); err != nil {
		return err
	}
	var changed []*raft.Log
	for i := first; i <= last; i++ {
		entry := new(raft.Log)
		if err := s.checked.readEntry(i, entry); errors.Is(err, raft.ErrLogNotFound) {
			continue // OpenStore has checked that the snapshot includes it
		} else if err != nil {
			return err
		}
		data, err := e.entry(entry)
		if err != nil {
			return err
		}
		if !bytes.Equal(data, entry.Data) {
			entry.Data = data
			changed = append(changed, entry)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return s.checked.StoreLogs(changed)
}

func (e Edits) entry(entry *raft.Log) ([]byte, error) {
	switch entry.Type {
	case raft.LogCommand:
		return e.Command(entry.Data)
	case raft.LogConfiguration:
		return raft.EncodeConfiguration(e.configuration(raft.DecodeConfiguration(entry.Data))), nil
	default:
		return entry.Data, nil
	}
}

func (e Edits) configuration(c raft.Configuration) raft.Configuration {
	c = c.Clone()
	for i, server := range c.Servers {
		id, addr := SplitPeerAddr(string(server.Address))
		c.Servers[i].Address = raft.ServerAddress(PeerAddr(id, e.Address(addr)))
	}
	return c
}

// rewriteSnapshot replaces all snapshots by an edited version of the newest one.
func (s *Store) rewriteSnapshot(e Edits) error {
	all, err := s.snapshots.List()
	if err != nil || len(all) == 0 {
		return err
	}
	meta, source, err := s.snapshots.Open(all[0].ID)
	if err != nil {
		return err
	}
	data, err := e.Snapshot(source)
	if err = errors.Join(err, source.Close()); err != nil {
		return err
	}
	// Make room first. The store drops surplus snapshots by the time of day in their
	// names, and could choose the new one.
	if err := s.keepSnapshot(meta.ID); err != nil {
		return err
	}
	meta.Configuration = e.configuration(meta.Configuration)
	return s.replaceSnapshots(*meta, data)
}

// replaceSnapshots writes a snapshot, and then removes all others.
func (s *Store) replaceSnapshots(meta raft.SnapshotMeta, data []byte) error {
	_, peerEncoder := raft.NewInmemTransport("")
	sink, err := s.snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, peerEncoder)
	if err != nil {
		return err
	}
	if _, err := sink.Write(data); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	return s.keepSnapshot(sink.ID())
}

// keepSnapshot durably removes all other snapshots.
func (s *Store) keepSnapshot(id string) error {
	dir, err := os.Open(filepath.Join(filepath.Dir(s.checked.path), "snapshots"))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	names, err := dir.Readdirnames(0)
	if err != nil {
		return err
	}
	for _, name := range names {
		if name == id {
			continue
		}
		// Raft ignores names with this suffix, so it never sees half of a snapshot.
		path := filepath.Join(dir.Name(), name)
		if err := errors.Join(os.Rename(path, path+".tmp"), dir.Sync(), os.RemoveAll(path+".tmp")); err != nil {
			return err
		}
	}
	return nil
}
