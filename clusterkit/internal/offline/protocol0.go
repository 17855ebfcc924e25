package offline

import (
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// This file converts the control plane's files of release 0.0.1 to protocol 1.
//
// That release has no checksums in raft.db, and its history names neither protocol versions nor
// processes. Every node edits its history in the same way, and keeps indexes, terms and votes.
// So the logs still match, whenever each node is converted.

const (
	// target is the protocol version after the conversion.
	target = 1
	// oldProcess is the process ID of all sessions of the old release.
	oldProcess = "d6d9e75"
	// maxMetadata is the old limit of entries. What it has refused must stay refused.
	maxMetadata = 64
)

// NeedsConversion reports whether the node has had no session since it ran the old release.
func NeedsConversion(id datadir.Identity) bool {
	return id.IsProtocol0() || slices.Contains(id.Processes, oldProcess)
}

// CheckProtocol0 returns an error if the directory needs a conversion, and its Raft log cannot be read.
// It writes nothing.
func CheckProtocol0(dir *datadir.Dir) error {
	if id := dir.Identity(); !id.IsProtocol0() {
		return nil
	}
	_, err := readDatabase(dir.RaftDir())
	return err
}

// ConvertProtocol0 converts the directory if the old release has written it. Each step can be repeated,
// and the identity changes last. So after a crash or an error, the next call finishes the work.
func ConvertProtocol0(dir *datadir.Dir) error {
	id := dir.Identity()
	if id.ClusterUUID == "" {
		return discardUnused(dir.RaftDir())
	}
	if !id.IsProtocol0() {
		return nil
	}
	db, err := readDatabase(dir.RaftDir())
	if err != nil {
		return err
	}
	err = raftnode.ReplaceDatabase(dir.RaftDir(), db.entries, db.values)
	var m *topology.Map
	if err == nil {
		m, err = convertSnapshots(dir.RaftDir())
	}
	if err != nil {
		return fault.DataDir("%q of release 0.0.1 cannot be converted: %w: nothing is lost; check free space and access, and start this program again", dir.RaftDir(), err)
	}
	if err := dir.MarkConverted(); err != nil {
		return err
	}
	return dir.Update(func(id *datadir.Identity) {
		id.Protocol, id.Processes = target, []string{oldProcess}
		if m != nil && m.Node(id.NodeID) != nil {
			// It is another one if the old program was started on a converted directory.
			id.Processes = id.Remember(m.Node(id.NodeID).Process)
		}
	})
}

// convertSnapshots returns the last map of the converted history, or nil if it has none.
func convertSnapshots(dir string) (_ *topology.Map, err error) {
	store, err := raftnode.OpenStore(dir, func(error) {}, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	err = store.Rewrite(raftnode.Edits{
		Snapshot: convertSnapshot,
		Command:  func(data []byte) ([]byte, error) { return data, nil },
		Address:  func(addr string) string { return addr },
	})
	if err != nil {
		return nil, err
	}
	var failed error
	last := state.Machine{Failed: func(err error) { failed = err }}
	err = store.Replay(&last)
	return last.Map(), errors.Join(err, failed)
}

func convertSnapshot(r io.Reader) ([]byte, error) {
	var s struct {
		Format int          `json:"format"`
		Map    topology.Map `json:"map"`
	}
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return nil, err
	}
	s.Map.Protocol = target
	for i := range s.Map.Nodes {
		convertNode(&s.Map.Nodes[i])
	}
	return json.Marshal(s)
}

func convertCommand(data []byte) ([]byte, error) {
	c, err := state.Decode(data)
	switch c := c.(type) {
	case state.Bootstrap:
		c.Protocol = target
		return state.Encode(c)
	case state.Register:
		convertNode(&c.Node)
		return state.Encode(c)
	case state.SetMetadata:
		c.MaxEntries = maxMetadata
		return state.Encode(c)
	default:
		return data, err
	}
}

func convertNode(n *topology.Node) {
	if n.Protocol == 0 {
		n.Protocol, n.Process = target, oldProcess
	}
}
