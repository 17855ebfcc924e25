package control

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// TestAnnouncementsAreChecked sends announcements to a node over HTTP.
func TestAnnouncementsAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		ck := startReady(t, optionsOn(t, network, "node-1"))
		other := startReady(t, optionsOn(t, network, "node-2"))
		await.True(t, "node-2 in the map", func() bool { return ck.Map().Node("node-2") != nil })
		old := other.membership.Announcement()
		now := ck.Map().Node("node-2").RaftAddr
		old.Incarnation, old.RaftAddr = old.Incarnation-1, "127.0.0.1:1"
		cluster := ck.Map().ClusterUUID
		for _, tt := range []struct {
			name   string
			req    joining.AnnounceRequest
			status int
			answer string
		}{
			{"of this cluster", joining.AnnounceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, `"n9/s9"`},
			{"with what is in the map", joining.AnnounceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, other.node.ServerID()},
			{"with itself", joining.AnnounceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, ck.node.ServerID()},
			{"of another cluster", joining.AnnounceRequest{ClusterUUID: "theirs", From: announced("n8/s8", 0, 1, "n8:1")}, http.StatusConflict, `"another_cluster"`},
			{"for its log", joining.AnnounceRequest{ClusterUUID: "theirs", From: announced("n8/s8", 0, 1, "n8:1")}, http.StatusConflict, "DataDir belongs to cluster theirs, but JoinAddr points to cluster " + cluster},
			{"of no cluster", joining.AnnounceRequest{From: announced("n8/s8", 0, 1, "n8:1")}, http.StatusConflict, `"another_cluster"`},
			{"without an address", joining.AnnounceRequest{ClusterUUID: cluster, From: announced("n8/s8", 0, 1, "")}, http.StatusBadRequest, `"bad_request"`},
			{"told again, from before", joining.AnnounceRequest{ClusterUUID: cluster, From: old}, http.StatusOK, now},
		} {
			w := httptest.NewRecorder()
			ck.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, httpapi.PathAnnounceHTTP, strings.NewReader(string(statetest.JSON(tt.req)))))
			if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.answer) {
				t.Errorf("%s: answered %d %s, want %d with %s", tt.name, w.Code, w.Body, tt.status, tt.answer)
			}
		}
		if got, err := ck.node.AddressBook.ServerAddr(raft.ServerID(other.node.ServerID())); err != nil || string(got) != raftnode.PeerAddr(other.node.ServerID(), now) {
			t.Errorf("node-2 is taken to be at %s, %v", got, err)
		}
		if got, err := ck.node.AddressBook.ServerAddr("n8/s8"); err == nil {
			t.Errorf("a stranger is taken to be at %s", got)
		}
		w := httptest.NewRecorder()
		ck.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, httpapi.PathAnnounceHTTP, strings.NewReader("{")))
		if w.Code != http.StatusBadRequest {
			t.Errorf("half a request is answered with %d", w.Code)
		}
	})
}

// TestRemovedNodeIsNotLetInAgain restarts a removed node whose directory has
// lost everything but its identity.
func TestRemovedNodeIsNotLetInAgain(t *testing.T) {
	m := statetest.Apply(t, statetest.Lose(statetest.ThreeNodes(t), t, "n3"), state.Remove{Node: "n3"})
	if err := (joining.JoinRequest{Protocol: protocol.Latest, NodeID: "n3", Store: "s3", RaftAddr: "n3:1"}).Refusal(m); !errors.Is(err, fault.ErrJoinRefused) || !strings.Contains(err.Error(), "was removed") {
		t.Errorf("got %v", err)
	}
	if err := (joining.JoinRequest{Protocol: protocol.Latest, NodeID: "n3", Store: "new", RaftAddr: "n3:1"}).Refusal(m); err != nil {
		t.Errorf("with an empty directory: %v", err)
	}
}

// announced returns the announcement of a server.
func announced(server string, incarnation, starts uint64, addr string) raftnode.Announcement {
	return raftnode.Announcement{Server: server, Incarnation: incarnation, Starts: starts, RaftAddr: addr}
}
