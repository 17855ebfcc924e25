package virtual

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// removal is [clusterkit.ClusterKit.Remove] or [clusterkit.ClusterKit.Decommission].
type removal func(ck *clusterkit.ClusterKit, ctx context.Context, id string) error

// checkedRemoval returns an operator's change that removes a node through another one. After a success,
// Raft must have dropped the node. A vote that remains would only rarely show as a lost majority,
// because a draining node hands its vote over.
func (e *episode) checkedRemoval(id string, remove removal) func(context.Context, *clusterkit.ClusterKit) error {
	return func(ctx context.Context, ck *clusterkit.ClusterKit) error {
		var before *clusterkit.Node
		if m := ck.Map(); m != nil {
			before = m.Node(id)
		}
		if err := remove(ck, ctx, id); err != nil {
			return err
		}
		if before != nil && slices.Contains(raftVoters(ctx, ck), before.RaftID) {
			e.story.found(BrokenPromise, id, "its removal has succeeded, and it still votes in Raft")
		}
		return nil
	}
}

// raftVoters returns the Raft IDs that vote, as far as a node knows. A node that has stopped knows none.
func raftVoters(ctx context.Context, ck *clusterkit.ClusterKit) (ids []string) {
	answer := httptest.NewRecorder()
	ck.Handler().ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, "/consensus/stats", http.NoBody))
	var stats struct {
		Servers []struct {
			ID    string `json:"id"`
			Voter bool   `json:"voter"`
		} `json:"servers"`
	}
	if err := json.Unmarshal(answer.Body.Bytes(), &stats); err != nil {
		return nil
	}
	for _, server := range stats.Servers {
		if server.Voter {
			ids = append(ids, server.ID)
		}
	}
	return ids
}
