package membership_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/membership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/base/hostport"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// TestConflictTellsTheLease sends the request to the leader and to a follower.
func TestConflictTellsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clusterkit.Config{LeaseDuration: 1500 * time.Millisecond}
		c := clustertest.New(t, clustertest.Config{Nodes: 2, Cluster: config})
		c.WaitReady()
		request := admission.JoinRequest{Protocol: protocol.Latest, NodeID: "node-2", Store: "other", RaftAddr: "other:9001"}
		for _, id := range c.IDs() {
			err := membership.AskToJoin(t.Context(), c.HTTPClient(), id+":8080", request)
			if refusal, ok := errors.AsType[lease.NodeIDInUse](err); !ok || refusal.Lease != config.LeaseDuration || !errors.Is(err, fault.ErrNodeIDInUse) {
				t.Errorf("%s: got %v, want a conflict with the lease %s", id, err, config.LeaseDuration)
			}
		}
	})
}

func TestJoinAtTheRaftPortNamesTheFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{Nodes: 1})
		c.WaitReady()
		err := membership.AskToJoin(t.Context(), c.HTTPClient(), c.Map().Nodes[0].RaftAddr, admission.JoinRequest{})
		if err == nil || !strings.HasSuffix(err.Error(), hostport.ErrNotHTTP.Error()) {
			t.Errorf("got %v", err)
		}
	})
}
