package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// recoveryFile keeps the report of the last recovery in the data directory. The recovered map
// no longer shows what was lost.
const recoveryFile = "clusterkit-recovery.json"

// PlanRecovery returns what [Recover] would do with the same arguments, and changes nothing.
func PlanRecovery(dataDir string, survivors ...string) (*Recovery, error) {
	return withSurvivor(dataDir, survivors, raftnode.OpenStoreReadOnly, (*survivor).plan)
}

// Recover makes a new cluster of the nodes that are left after a majority was lost for good. The
// comment of clusterkit.Recover says how to use it.
func Recover(dataDir string, survivors ...string) (*Recovery, error) {
	open := func(dir string) (*raftnode.Store, error) {
		return raftnode.OpenStore(dir, func(error) {}, hclog.NewNullLogger())
	}
	return withSurvivor(dataDir, survivors, open, (*survivor).recover)
}

// survivor is the locked data directory of a stopped node.
type survivor struct {
	dir   *datadir.Dir
	store *raftnode.Store
	// last is the map at the end of the Raft log.
	last *topology.Map
	// all are the IDs of all survivors, sorted.
	all []string
}

// withSurvivor opens a data directory, calls do, and closes it.
func withSurvivor(dataDir string, all []string, open func(string) (*raftnode.Store, error), do func(*survivor) (*Recovery, error)) (_ *Recovery, err error) {
	dir, err := datadir.OpenExisting(dataDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	id := dir.Identity()
	if err := checkRecoverable(dataDir, id); err != nil {
		return nil, err
	}
	s := &survivor{dir: dir, all: slices.Compact(slices.Sorted(slices.Values(all)))}
	if len(all) == 0 {
		s.all = []string{id.NodeID}
	}
	if s.store, err = open(dir.RaftDir()); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.store.Close()) }()
	var failed error
	history := state.Machine{Failed: func(err error) { failed = err }}
	if err := s.store.Replay(&history); err != nil || failed != nil {
		return nil, fault.DataDir("the Raft log in %q cannot be read: %w: recover another survivor, or restore a backup", dataDir, errors.Join(err, failed))
	}
	s.last = history.Map()
	return do(s)
}

func checkRecoverable(path string, id datadir.Identity) error {
	switch {
	case id.ClusterUUID == "" || id.Incarnation == 0:
		return errNeverJoined(path)
	case id.Forking != "":
		return errPartlyForked(path, id)
	case id.IsProtocol0():
		return fault.DataDir("%q has the format of release 0.0.1: start this program on it once, which converts it, then stop the node and recover it", path)
	}
	_, err := datadir.Inspect(path, id.NodeID)
	return err
}

func errNeverJoined(path string) error {
	return fault.DataDir("%q has no data of a cluster, because its node has never completed a join: recover another survivor", path)
}

func errPartlyRecovered(path string, id datadir.Identity) error {
	return fault.DataDir("%q is only partly recovered: repeat \"kvnode recover --yes\" or clusterkit.Recover with the survivors %s", path, strings.Join(id.Recovering, ","))
}

// plan returns the report. For a recovery that has begun, and after which the node has not run,
// that is the saved report.
func (s *survivor) plan() (*Recovery, error) {
	id := s.dir.Identity()
	interrupted := len(id.Recovering) > 0
	switch {
	case interrupted && !slices.Equal(id.Recovering, s.all):
		return nil, errPartlyRecovered(s.dir.Path, id)
	case s.last == nil || s.last.Node(id.NodeID) == nil || s.last.Node(id.NodeID).RaftID != state.ServerID(id.NodeID, id.Store):
		return nil, fault.DataDir("%q belongs to a node that was removed from its cluster, or has never completed a join: recover another survivor", s.dir.Path)
	}
	if err := checkSurvivors(s.last, id.NodeID, s.all); err != nil {
		return nil, err
	}
	var earlier *Recovery
	if s.last.Node(id.NodeID).Process == state.RecoveredProcess {
		var err error
		if earlier, err = s.saved(); err != nil {
			return nil, err
		}
		if earlier.ClusterUUID == s.last.ClusterUUID && slices.Equal(earlier.Survivors, s.all) {
			earlier.Done = !interrupted
			return earlier, nil
		}
	}
	voters, votersErr := s.store.Voters()
	_, contact, err := s.store.End()
	if err = errors.Join(votersErr, err); err != nil {
		return nil, err
	}
	r := planRecovery(s.last, id.NodeID, s.all, voters, contact.UTC().Truncate(time.Millisecond))
	if earlier != nil {
		r.include(earlier)
	}
	return r, nil
}

func (s *survivor) saved() (*Recovery, error) {
	var r Recovery
	name := filepath.Join(s.dir.Path, recoveryFile)
	data, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil && len(r.Partitions) != len(s.last.Partitions) {
		err = errors.New(recoveryFile + " has other partitions")
	}
	if err != nil {
		return nil, fault.DataDir("%q was recovered before, and its report cannot be read: %w: restore that file, or start the node", s.dir.Path, err)
	}
	return &r, nil
}

func (s *survivor) recover() (_ *Recovery, err error) {
	r, err := s.plan()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.dir.RestoreOwner()) }()
	if r.Done {
		return r, nil
	}
	if err := s.begin(r); err != nil {
		return nil, err
	}
	if err := s.finish(r); err != nil {
		return nil, fmt.Errorf("%w, after this is corrected: %w", errPartlyRecovered(s.dir.Path, s.dir.Identity()), err)
	}
	r.Done = true
	return r, nil
}

// begin saves the report, and takes the node out of its old cluster. The node cannot start
// until finish has succeeded. The new protocol version keeps older programs away too.
func (s *survivor) begin(r *Recovery) error {
	name := filepath.Join(s.dir.Path, recoveryFile)
	report, err := json.MarshalIndent(r, "", "  ")
	if err == nil {
		err = durablefs.WriteFile(name, append(report, '\n'))
	}
	if err != nil {
		return fault.DataDir("%q cannot be written: %w: check free space and access", name, err)
	}
	return s.dir.Update(func(id *datadir.Identity) {
		id.ClusterUUID, id.Recovering, id.Processes = r.ClusterUUID, r.Survivors, []string{state.RecoveredProcess}
		id.Protocol = max(id.Protocol, protocol.Recovery)
	})
}

// finish replaces the Raft history by the recovered map. Each step can be repeated.
func (s *survivor) finish(r *Recovery) error {
	if s.last.ClusterUUID != r.ClusterUUID {
		m := state.Recovery{ClusterUUID: r.ClusterUUID, Survivors: r.Survivors, Epoch: r.Epoch}.Map(s.last)
		voters := make(map[string]string)
		for _, n := range m.Nodes {
			voters[n.RaftID] = n.RaftAddr
		}
		snapshot, err := state.EncodeSnapshot(m)
		if err == nil {
			err = s.store.Restart(snapshot, voters)
		}
		if err != nil {
			return err
		}
	}
	if err := errors.Join(s.store.DropLog(), raftnode.RemoveAddressFile(s.dir.Path)); err != nil {
		return err
	}
	return s.dir.Update(func(id *datadir.Identity) { id.Recovering = nil })
}
