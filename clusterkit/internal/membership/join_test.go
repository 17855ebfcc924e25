package membership_test

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/membership"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// TestConflictTellsTheLease sends the request to the leader and to a follower.
func TestConflictTellsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clusterkit.Config{LeaseDuration: 1500 * time.Millisecond}
		c := clustertest.New(t, clustertest.Config{Nodes: 2, Cluster: config})
		c.WaitReady()
		request := joining.JoinRequest{Protocol: protocol.Latest, NodeID: "node-2", Store: "other", RaftAddr: "other:9001"}
		for _, id := range c.IDs() {
			err := membership.AskToJoin(t.Context(), c.Dial, id+":8080", request)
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
		err := membership.AskToJoin(t.Context(), c.Dial, c.Map().Nodes[0].RaftAddr, joining.JoinRequest{})
		if err == nil || !strings.HasSuffix(err.Error(), hostport.ErrNotHTTP.Error()) {
			t.Errorf("got %v", err)
		}
	})
}

func TestJoinOfAnOldClusterNamesTheFix(t *testing.T) {
	for release, refusal := range map[string]httpapi.ErrorDetail{
		"0.0.1": {Code: fault.CodeRefused, Message: "join refused: the node speaks protocol version 7, the cluster 1: run the same version of clusterkit on all nodes"},
		"0.1.0": {Code: fault.CodeProtocol, Message: "the cluster uses protocol version 1, and this program needs at least version 6: first upgrade all nodes to a release in between"},
	} {
		old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusConflict)
			json.NewEncoder(w).Encode(httpapi.ErrorBody{Error: refusal})
		}))
		err := membership.AskToJoin(t.Context(), new(net.Dialer).DialContext, old.Listener.Addr().String(), joining.JoinRequest{})
		old.Close()
		if !errors.Is(err, fault.ErrJoinRefused) || !strings.Contains(err.Error(), "upgrade it before you add this node: stop all nodes") {
			t.Errorf("release %s: got %v", release, err)
		}
	}
}
