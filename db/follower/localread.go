package follower

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// No write becomes visible before each in-sync replica has it, and a replica keeps its key pending
// until all others have it too. So the item of any other key is the one that the primary would return.

// LocalRead is a read of one key from an in-sync follower.
type LocalRead struct {
	host     *Host
	sequence *sequenceState
	// partition is as it was when the read began.
	partition *topology.Partition
	key       string
	// overtaken is set if a request may have changed the key during the read. sequence.mu guards it.
	overtaken bool
}

// BeginLocalRead returns nil if the primary must serve the key. Otherwise the caller reads the key
// from the storage, and then calls [LocalRead.End].
func (h *Host) BeginLocalRead(partition int, key string) *LocalRead {
	p := h.leased(partition)
	if p == nil || p.Primary == h.ID || !state.HasInSync(p, h.ID, h.Store) {
		return nil
	}
	s := &h.replica(partition).sequence
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readVersion != p.Version || s.pending[key] {
		return nil
	}
	read := &LocalRead{host: h, sequence: s, partition: p, key: key}
	if s.reads == nil {
		s.reads = map[*LocalRead]bool{}
	}
	s.reads[read] = true
	return read
}

// End reports whether a client may get the item that the storage has returned.
func (r *LocalRead) End(item appdata.Item) bool {
	s := r.sequence
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reads, r)
	isForeign := item.Version.After(s.fence) // no primary has assigned that version
	if r.overtaken || isForeign {
		return false
	}
	// A replica that has left the in-sync set during the read may have been emptied.
	p := r.host.leased(r.partition.Index)
	return p != nil && p.Version == r.partition.Version
}

// leased returns a partition of the map that this node's read lease covers. It returns nil without
// such a map, and after [OpStopReads].
func (h *Host) leased(partition int) *topology.Partition {
	m := h.LeasedMap()
	if m == nil || h.readsStopped.Load() {
		return nil
	}
	return &m.Partitions[partition]
}
