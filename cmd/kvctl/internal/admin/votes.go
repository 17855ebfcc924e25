package admin

import (
	"context"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/majority"
)

// votes returns the nodes and their votes in Raft.
func (a *admin) votes(ctx context.Context) (majority.Cluster, error) {
	var cluster struct {
		Config topology.Config `json:"config"`
		Leader string          `json:"leader"`
		Nodes  []topology.Node `json:"nodes"`
	}
	if _, err := a.Call(ctx, http.MethodGet, "/cluster", nil, &cluster); err != nil {
		return majority.Cluster{}, err
	}
	// Unlike the voters of /cluster, these include the votes of lost disks.
	var raft struct {
		Servers []struct {
			ID    string `json:"id"`
			Voter bool   `json:"voter"`
		} `json:"servers"`
	}
	if _, err := a.Call(ctx, http.MethodGet, "/consensus/stats", nil, &raft); err != nil {
		return majority.Cluster{}, err
	}
	votes := majority.Cluster{Leader: cluster.Leader, ReplicationFactor: cluster.Config.ReplicationFactor}
	for _, n := range cluster.Nodes {
		votes.Nodes = append(votes.Nodes, majority.Node{ID: n.ID, RaftID: n.RaftID, Up: n.Alive && !n.Stopping, Draining: n.Draining})
	}
	for _, server := range raft.Servers {
		if server.Voter {
			votes.Voters = append(votes.Voters, server.ID)
		}
	}
	return votes, nil
}

// markNeededVoters sets voteNeeded of the nodes, so that none shows as drained before it may stop.
func (a *admin) markNeededVoters(ctx context.Context, nodes []node) error {
	if !slices.ContainsFunc(nodes, func(n node) bool { return n.Draining }) {
		return nil
	}
	votes, err := a.votes(ctx)
	if err != nil || votes.WhyDrainedAreNeeded() == "" {
		return err
	}
	for i, n := range nodes {
		nodes[i].voteNeeded = n.Draining && slices.Contains(votes.Voters, n.RaftID)
	}
	return nil
}
