package clusterkit

import (
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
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
// If Fork is interrupted, the node refuses to start until the call is repeated. A
// repetition after a success changes nothing. The errors match [ErrOptions] or
// [ErrDataDir], for example if a process uses the directory.
func Fork(dataDir, name string) (clusterUUID string, err error) {
	return offline.Fork(dataDir, name)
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
