package engine

import (
	"errors"
	"iter"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// maxEpochLead limits how far the epoch of a message may be ahead of the map.
// If a replica accepted an epoch that the cluster never reaches, it could never
// take part again.
const maxEpochLead = 1 << 20

// deliver processes the messages of a frame. It stops at the first message that
// no correct peer would send.
func (n *Node) deliver(frame iter.Seq2[replication.Envelope, error]) error {
	var o Outbox
	defer n.Flush(&o)
	for e, err := range frame {
		if err != nil {
			return err
		}
		if err := n.take(&o, e); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) take(o *Outbox, e replication.Envelope) error {
	m := n.cluster.Map()
	if m == nil {
		return nil
	}
	if err := n.admissible(m, &e); err != nil {
		return err
	}
	if e.Message.Kind == partition.Append && len(e.Message.Entries) > 0 && n.storage.Busy() {
		return nil // the primary sends them again
	}
	if e.Message.Kind == partition.Backlog || e.Message.Kind == partition.Credit {
		n.controlFlow(e)
		return nil
	}
	if r := n.Replica(e.Partition); r != nil {
		asksEarlyAck := e.Message.AsksEarlyAck()
		var output Outbox
		var wasDeferred bool
		r.during(&output, func(sm *partition.Replica) {
			sm.SetFull(n.space.Refuses(m, &m.Partitions[e.Partition]))
			if e.Message.Epoch < sm.Promise() {
				n.metrics.stale.Inc()
			}
			r.acks.observe(&e.Message, n)
			sm.Step(e.Message)
			if e.Message.Kind != partition.Committed {
				wasDeferred = r.logDeferred
				r.logDeferred = asksEarlyAck
			}
		})
		if asksEarlyAck {
			output = Outbox{received: true, released: output.released}
		} else if wasDeferred {
			output.wrote = true
		}
		o.Join(&output)
	} else {
		n.probes.hold(e)
	}
	return nil
}

// admissible returns an error for a message that no correct peer sends.
func (n *Node) admissible(m *clusterkit.Map, e *replication.Envelope) error {
	if int64(e.Partition) >= int64(len(m.Partitions)) {
		return replication.Reject(replication.BadPartition, "partition %d, the cluster has %d", e.Partition, len(m.Partitions))
	}
	if known := m.Partitions[e.Partition].Epoch; e.Message.Epoch > known+maxEpochLead {
		return replication.Reject(replication.BadEpoch, "partition %d is said to be in epoch %d, the map has %d", e.Partition, e.Message.Epoch, known)
	}
	for i := range e.Message.Entries {
		entry := &e.Message.Entries[i]
		if err := n.storage.Check(entry.Data); errors.Is(err, ErrTooLarge) {
			return replication.Reject(replication.Oversized, "entry %d of partition %d: %v", entry.LSN, e.Partition, err)
		} else if err != nil {
			return replication.Reject(replication.BadEntry, "entry %d of partition %d: %v", entry.LSN, e.Partition, err)
		}
	}
	return nil
}
