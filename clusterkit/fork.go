package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// Fork turns a copy of a node's data directory into a node of a new cluster, and returns
// the UUID of that cluster. The new cluster has all the data and can run beside the
// original. Never call Fork on the original directory: it cannot be undone.
//
// Copy the directories of all nodes, and call Fork on each with the same name, such as
// "staging". The name determines the UUID, so the calls can be on different machines. The
// nodes keep their IDs and forget all addresses: start them with a JoinAddr that names
// the other copies.
//
// Also fork the directories after you restore all of them from snapshots, with a new name each
// time. The epochs of a fork begin [EpochMargin] higher, so fencing tokens are not reissued.
//
// If Fork is interrupted, the node refuses to start until the call is repeated. A
// repetition after a success changes nothing. The errors match [ErrOptions] or
// [ErrDataDir], for example if a process uses the directory.
func Fork(dataDir, name string) (clusterUUID string, err error) {
	forked, err := ForkWith(dataDir, ForkOptions{Name: name})
	return forked.ClusterUUID, err
}

// ForkOptions are the arguments of [ForkWith]. They must be equal for all nodes of a fork.
type ForkOptions struct {
	// Name names the fork, as in [Fork].
	Name string
	// EpochsAbove is the highest epoch that other systems may have seen. The epochs of the fork
	// begin [EpochMargin] above it. Set it if the margin above the directory's own epochs is used
	// up, for example when you restore the same snapshots a second time.
	EpochsAbove uint64
}

// Forked is the result of [ForkWith].
type Forked struct {
	ClusterUUID string
	// Unchanged is true if the directory already belonged to a fork with these options.
	Unchanged bool
}

// ForkWith is [Fork] with options.
func ForkWith(dataDir string, o ForkOptions) (Forked, error) {
	forked, err := offline.Fork(dataDir, offline.ForkOptions(o))
	return Forked(forked), err
}

// raiseForkedEpochs begins the epochs of a new fork above those that its original may have used
// after the directories were copied. The leader calls it before it grants any session, so no
// primary of the fork serves in an old epoch.
func (c *controller) raiseForkedEpochs(ctx context.Context) error {
	m := c.state.Map()
	if !isNewFork(m) {
		return nil
	}
	if m.Protocol < protocol.EpochRaises { // no program of that age can run a fork
		if _, err := c.proposer.apply(ctx, state.SkipToProtocol{Protocol: protocol.EpochRaises}); err != nil {
			return fmt.Errorf("raise the protocol version of the fork: %w", err)
		}
	}
	used := max(state.HighestEpoch(m), c.epochsAbove)
	epoch := min(used+EpochMargin, topology.MaxRaisedEpoch)
	if _, err := c.proposer.apply(ctx, state.RaiseEpochs{Min: epoch}); err != nil {
		return fmt.Errorf("raise the epochs of the fork: %w", err)
	}
	c.log.Info("the fork begins above the epochs of its original", "epoch", epoch)
	return nil
}

// isNewFork reports whether the cluster is a fork in which no node has registered yet.
func isNewFork(m *Map) bool {
	hasRegistered := func(n Node) bool { return !addresses.IsErased(n.RaftAddr) }
	return len(m.Nodes) > 0 && !slices.ContainsFunc(m.Nodes, hasRegistered)
}

// amendForked keeps the first registration of a node in a fork from counting as a disk that
// was reset. If directories are copied during a rolling restart, the later ones know
// sessions that the earlier ones lack. No copy of a partition would stay in sync.
func (c *controller) amendForked(r state.Register) (state.Register, error) {
	if c.sessionManager.Load() == nil {
		return r, fmt.Errorf("%w: the leader has not applied its log yet", ErrNoLeader)
	}
	if last := c.state.Map().Node(r.Node.ID); last != nil && addresses.IsErased(last.RaftAddr) {
		r.Known = append(r.Known, last.Process)
	}
	return r, nil
}

// errAddressErased is returned for a connection to a node that has not run in the fork yet.
var errAddressErased = errors.New("the node has no address since the cluster was forked: start it with a JoinAddr that names the other copies")
