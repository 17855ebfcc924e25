package offline

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// ForkOptions is clusterkit.ForkOptions.
type ForkOptions struct {
	Name        string
	EpochsAbove uint64
}

func (o ForkOptions) check() error {
	if !raftnode.NodeIDPattern.MatchString(o.Name) {
		return fault.Option("name", "%q: use 1 to 64 letters, digits, dots, hyphens or underscores, such as \"staging\"", o.Name)
	}
	if limit := uint64(topology.MaxRaisedEpoch - topology.EpochMargin); o.EpochsAbove > limit {
		return fault.Option("EpochsAbove", "%d is out of range: use at most %d", o.EpochsAbove, limit)
	}
	return nil
}

// label determines the UUID of the fork. It includes EpochsAbove, because any node may become the
// leader that raises the epochs. So nodes that disagree on that option form no cluster.
func (o ForkOptions) label() string {
	if o.EpochsAbove == 0 {
		return o.Name
	}
	return fmt.Sprintf("%s, above epoch %d", o.Name, o.EpochsAbove)
}

// Forked is clusterkit.Forked.
type Forked struct {
	ClusterUUID string
	Unchanged   bool
}

// Fork turns a copy of a node's data directory into a node of a new cluster. The comment of
// clusterkit.Fork says how to use it.
func Fork(dataDir string, o ForkOptions) (_ Forked, err error) {
	if err := o.check(); err != nil {
		return Forked{}, err
	}
	dir, err := datadir.OpenExisting(dataDir)
	if err != nil {
		return Forked{}, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	id := dir.Identity()
	switch {
	case id.ClusterUUID == "":
		return Forked{}, fault.DataDir("%q belongs to no cluster yet: copy the directory of a node that has joined one", dataDir)
	case len(id.Recovering) > 0:
		return Forked{}, errPartlyRecovered(dataDir, id)
	case id.Forking != "" && id.Forking != o.label():
		return Forked{}, errForkInterrupted(dir)
	case !isFork(id.ClusterUUID, o.label()):
		id.ClusterUUID = ForkUUID(id.ClusterUUID, o.label())
	case id.Forking == "":
		return Forked{ClusterUUID: id.ClusterUUID, Unchanged: true}, nil
	}
	if err := fork(dir, o, id.ClusterUUID); err != nil {
		return Forked{}, err
	}
	return Forked{ClusterUUID: id.ClusterUUID}, nil
}

// fork rewrites the directory. Each step can be repeated, and Forking is set meanwhile.
func fork(dir *datadir.Dir, o ForkOptions, cluster string) (err error) {
	if err := dir.CheckUnshared(); err != nil {
		return err
	}
	if err := ConvertProtocol0(dir); err != nil {
		return err
	}
	store, err := raftnode.OpenStore(dir.RaftDir(), func(error) {}, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if empty, err := store.Empty(); err != nil || empty {
		return errors.Join(err, fault.DataDir("%q has no Raft log: copy the whole directory", dir.Path))
	}
	begin := func(id *datadir.Identity) {
		id.ClusterUUID = cluster
		id.Forking = o.label()
		id.EpochsAbove = max(id.EpochsAbove, o.EpochsAbove)
	}
	if err := dir.Update(begin); err != nil {
		return err
	}
	history := state.Fork{ClusterUUID: cluster, Address: raftnode.EraseAddress}
	err = store.Rewrite(raftnode.Edits{Command: history.Entry, Snapshot: history.Snapshot, Address: raftnode.EraseAddress})
	// The application's database may have been copied at another moment than the ledger.
	if err = errors.Join(err, raftnode.RemoveAddressFile(dir.Path), ledger.Remove(dir.Path)); err != nil {
		return fmt.Errorf("%w, after this is corrected: %w", errForkInterrupted(dir), err)
	}
	return dir.Update(func(id *datadir.Identity) { id.Forking = "" })
}

func errForkInterrupted(dir *datadir.Dir) error { return errPartlyForked(dir.Path, dir.Identity()) }

func errPartlyForked(path string, id datadir.Identity) error {
	return fault.DataDir("%q is only partly forked: repeat \"kvnode fork\" or clusterkit.Fork with the name %q", path, id.Forking)
}

// markAt is where the mark begins in the UUID of a fork. The mark is a hash of the name.
// So Fork recognizes its work also on nodes that joined the new cluster later.
const markAt = 10

// ForkUUID returns the UUID of the fork of a cluster.
func ForkUUID(original, name string) string {
	id := uuid.NewSHA1(uuid.Nil, []byte(original+"/"+name))
	copy(id[markAt:], forkMark(id, name))
	return id.String()
}

// isFork reports whether the cluster is a fork with this name.
func isFork(cluster, name string) bool {
	id, err := uuid.Parse(cluster)
	return err == nil && bytes.Equal(id[markAt:], forkMark(id, name))
}

func forkMark(id uuid.UUID, name string) []byte {
	sum := sha256.Sum256(append([]byte(name), id[:markAt]...))
	return sum[:len(id)-markAt]
}
