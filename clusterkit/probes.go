package clusterkit

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
)

// checkMembership fails if this node can no longer be part of the cluster.
func (ck *ClusterKit) checkMembership() httpapi.Check {
	err := ck.Err()
	return httpapi.Checked("membership", err == nil, fmt.Sprintf("this node is no longer part of the cluster: %v", err))
}

// readiness returns the separate checks behind [ClusterKit.HoldsLease], and those of the links and the data.
func (ck *ClusterKit) readiness() []httpapi.Check {
	m := ck.Map()
	checks := []httpapi.Check{
		httpapi.Checked("running", !ck.stopping.Load() && ck.addressBook.Raft.Load() != nil, "this node was not started, or is stopping"),
		ck.checkMembership(),
		httpapi.Checked("map", m != nil, ErrNotReady.Error()),
		httpapi.Checked("session", m != nil && ck.joined(m), "this node has no open session: it has not registered yet, or its session expired"),
		httpapi.Checked("lease", ck.session.HoldsIn(m), "this node holds no lease: it has not joined yet, or cannot reach the leader"),
		ck.checkLinks(m),
	}
	if ck.awaitsData() {
		checks = append(checks, ck.checkData(m))
	}
	return checks
}
