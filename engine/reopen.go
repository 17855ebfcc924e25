package engine

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// This file rebuilds the replicas of a node that starts, from its log and its storage.

// recover opens the log and creates the replicas from it and the storage.
func (n *Node) recover(opts Options) error {
	if err := os.MkdirAll(opts.Dir, 0o750); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	preserver, err := newPreserver(n, opts.Quarantine)
	if err != nil {
		return err
	}
	n.preserver = preserver
	log, rec, err := openLogDir(opts.Dir, logDirOptions{
		MustExist:   opts.Cluster.Returning(),
		RetainBytes: opts.LogRetainBytes,
		FS:          opts.Machine.Disk(),
		Logger:      n.log,
	})
	if err != nil {
		return err
	}
	if rec.Loss != "" {
		n.AddWarnings(func() []string { return []string{LostEndWarning} })
	}
	n.commitLog = newCommitLog(n, log)
	if err := n.recoverReplicas(rec); err != nil {
		return errors.Join(err, log.Close())
	}
	n.readShutdownRecord()
	return nil
}

func (n *Node) recoverReplicas(rec *wal.Recovery) error {
	for _, stored := range []iter.Seq[uint32]{maps.Keys(n.storage.Checkpoints()), maps.Keys(n.storage.DamagedPartitions())} {
		for id := range stored {
			if len(rec.Partitions[id].State) == 0 {
				n.log.Error("the log of a partition is missing; its data will be compared with the other replicas", "partition", id)
				rec.Partitions[id] = wal.Recovered{State: partition.State{Incarnation: unknownIncarnation}.Encode()}
			}
		}
	}
	for id, p := range rec.Partitions {
		if err := n.recoverReplica(id, p); err != nil {
			return fmt.Errorf("partition-%d: %w", id, err)
		}
	}
	return nil
}

func (n *Node) recoverReplica(id uint32, p wal.Recovered) error {
	state, err := partition.DecodeState(p.State)
	if err != nil {
		return err
	}
	if state.Incarnation == 0 {
		n.released[id] = state.Promise
		return n.storage.Drop(id)
	}
	if n.checkpointLost(id) || n.markIfBehindLog(id, p.Base.LSN) {
		n.damaged.lost[id] = state
		return nil
	}
	rec, err := n.recovered(id, p)
	if err != nil {
		return err
	}
	rec.State = state
	_, err = n.newReplica(id, rec)
	return err
}

// recovered combines what the log and the storage hold of a partition.
func (n *Node) recovered(id uint32, p wal.Recovered) (partition.Recovered, error) {
	rec := partition.Recovered{Base: p.Base, Last: p.Last.LSN, Commit: p.Commit}
	for _, run := range p.Runs {
		rec.Runs = append(rec.Runs, partition.Position{Epoch: run.Epoch, LSN: run.First})
	}
	if c, ok := n.storage.Checkpoint(id); ok {
		rec.Applied = c.Position
	}
	n.commitLog.log.Applied(id, rec.Applied.LSN)
	for entries, err := range n.logged(id, max(rec.Applied.LSN, rec.Commit, rec.Base.LSN), p.Last.LSN) {
		if err != nil {
			return rec, err
		}
		rec.Uncommitted = append(rec.Uncommitted, entries...)
	}
	return rec, nil
}

// logged reads the entries of a partition after one LSN and through another from the log,
// in batches. It ends after an error.
func (n *Node) logged(id uint32, after, through uint64) iter.Seq2[[]partition.Entry, error] {
	return func(yield func([]partition.Entry, error) bool) {
		for after < through {
			read, err := n.commitLog.log.Read(id, after+1, n.config.MaxBatchBytes)
			if err == nil && len(read) == 0 {
				err = fmt.Errorf("the log ends before entry %d", after+1)
			}
			read = read[:min(uint64(len(read)), through-after)]
			entries := make([]partition.Entry, len(read))
			for i, e := range read {
				entries[i] = partition.Entry(e)
			}
			if !yield(entries, err) || err != nil {
				return
			}
			after += uint64(len(entries))
		}
	}
}
