package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// rollCall has the IDs of the voters that have answered one announcement of this node, and of
// the others. This node counts as answering if it votes.
type rollCall struct {
	answering, silent []string
	// vacant is true if a node with a lease has answered that no other process holds this
	// node's session.
	vacant bool
}

func newRollCall(voters []raft.ServerID, answered []bool) *rollCall {
	var r rollCall
	for i, server := range voters {
		if id := raftnode.NodeIDOf(string(server)); answered[i] {
			r.answering = append(r.answering, id)
		} else {
			r.silent = append(r.silent, id)
		}
	}
	return &r
}

// CheckMajority is clusterkit.ClusterKit.CheckMajority.
func (ms *Membership) CheckMajority() error {
	r := ms.rollCall.Load()
	if r == nil || len(r.silent) == 0 || len(r.answering) > len(r.silent) || ms.HoldsLease() {
		return nil
	}
	return noMajorityError(*r)
}

type noMajorityError rollCall

func (e noMajorityError) Error() string {
	list := func(ids []string) string { return strings.Join(slices.Sorted(slices.Values(ids)), ", ") }
	answering := ""
	if len(e.answering) > 0 {
		answering = " (" + list(e.answering) + ")"
	}
	return fmt.Sprintf(`no quorum: %d of %d voters reachable%s. No response from %s: check these nodes and the network. If they are permanently lost, see "kvnode recover" or clusterkit.Recover`,
		len(e.answering), len(e.answering)+len(e.silent), answering, list(e.silent))
}

func (noMajorityError) Unwrap() error { return fault.ErrNoLeader }
