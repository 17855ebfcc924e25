package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Machine is the Raft state machine. Its replicated state is the current map. Raft calls Apply,
// Restore and Snapshot one at a time, and the map may be read at any time.
type Machine struct {
	current atomic.Pointer[topology.Map]
	// Published is called after each change, with the previous map, which may be nil,
	// and the new one. It must not block. It may be nil.
	Published func(prev, next *topology.Map)
	// Failed is called when an entry cannot be decoded, or needs a newer program. The map
	// does not change afterwards, because it would differ from those of the other nodes.
	Failed func(error)
	broken bool
	// planRequests is not replicated, because a new leader plans anyway.
	planRequests atomic.Uint64
}

// Map returns the current map, or nil before the first.
func (f *Machine) Map() *topology.Map { return f.current.Load() }

// PlanRequests counts the commands that have paused, cancelled or resumed moves. Each needs a new plan, and
// the map does not always show that: a resume without a pause changes nothing in it.
func (f *Machine) PlanRequests() uint64 { return f.planRequests.Load() }

// Apply returns a [Result].
func (f *Machine) Apply(entry *raft.Log) any {
	if f.broken {
		return refuse(fault.CodeUnknown, "the state machine of this node has stopped")
	}
	c, err := Decode(entry.Data)
	if err != nil {
		f.broken = true
		f.Failed(fmt.Errorf("entry %d of the Raft log: %w", entry.Index, err))
		return refuse(fault.CodeUnknown, "%v", err)
	}
	prev := f.current.Load()
	next, verdict := c.apply(prev, entry.Term)
	if err := checkProtocol(next); err != nil {
		f.broken = true
		f.Failed(err)
		return refuse(fault.CodeUnknown, "%v", err)
	}
	if next != prev && next.Protocol >= protocol.Branches {
		next.RaftTerm = entry.Term
	}
	f.Set(next)
	switch c.(type) {
	case Pause, CancelMoves:
		f.planRequests.Add(1)
	}
	return verdict
}

// checkProtocol returns an error if only a newer program can continue from the map. The map
// may have an earlier version than this program uses, because the log goes back in time.
func checkProtocol(m *topology.Map) error {
	if m == nil {
		return nil
	}
	if err := protocol.CheckData(m.Protocol); err != nil {
		return fmt.Errorf("%w: %w", fault.ErrProtocol, err)
	}
	return nil
}

// Set replaces the map. Tests call it as well.
func (f *Machine) Set(next *topology.Map) {
	prev := f.current.Load()
	if next == prev {
		return
	}
	f.current.Store(next)
	if f.Published != nil {
		f.Published(prev, next)
	}
}

// snapshotState is the content of a snapshot.
type snapshotState struct {
	Format int           `json:"format"`
	Map    *topology.Map `json:"map"`
}

// snapshotFormat is the version of the encoding. Package protocol says how to change it.
const snapshotFormat = 1

// Snapshot returns the immutable map, which is encoded while Raft continues. It fails
// after an entry could not be decoded, because Raft would treat the snapshot as if it
// included the later entries.
func (f *Machine) Snapshot() (raft.FSMSnapshot, error) {
	if f.broken {
		return nil, errors.New("snapshot: the state machine of this node has stopped")
	}
	m := f.current.Load()
	if m == nil {
		return nil, errors.New("snapshot: there is no map yet")
	}
	return snapshotState{Format: snapshotFormat, Map: m}, nil
}

// Persist implements [raft.FSMSnapshot], like Release.
func (s snapshotState) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		_ = sink.Cancel()
		return fmt.Errorf("write snapshot: %w", err)
	}
	return sink.Close()
}

func (snapshotState) Release() {}

// Restore replaces the map by that of a snapshot.
func (f *Machine) Restore(source io.ReadCloser) error {
	defer source.Close()
	s, err := decodeSnapshot(source)
	if err != nil {
		return err
	}
	f.Set(s.Map)
	return nil
}

func decodeSnapshot(r io.Reader) (snapshotState, error) {
	var s snapshotState
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return s, fmt.Errorf("read snapshot: %w", err)
	}
	if s.Format != snapshotFormat {
		return s, fmt.Errorf("read snapshot: unknown format %d: upgrade this node", s.Format)
	}
	if s.Map == nil {
		return s, errors.New("read snapshot: it contains no map")
	}
	return s, checkProtocol(s.Map)
}
