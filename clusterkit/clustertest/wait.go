package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// longestProbation is how much longer than its timeout a wait may take while a node is degraded.
const longestProbation = 5 * time.Minute

// Eventually waits until the condition is true. After Config.Timeout it fails the test
// with the description and the state of the cluster. The condition runs in the
// goroutine of the test.
func (c *Cluster) Eventually(what string, condition func() bool) {
	c.tb.Helper()
	c.wait(what, func() string {
		if condition() {
			return ""
		}
		return "the condition is false"
	})
}

// WaitFor waits until the condition is true for the map of each given node, or of each
// running node if none are given.
func (c *Cluster) WaitFor(what string, condition func(m *clusterkit.Map) bool, ids ...string) {
	c.tb.Helper()
	c.wait(what, func() string {
		for _, node := range c.named(ids) {
			if m := node.Map(); m == nil || !condition(m) {
				return "the condition is false on " + node.GetMyNodeID()
			}
		}
		return ""
	})
}

// WaitReady waits until each given node holds its lease and votes in Raft, according to
// all of them. Without arguments it waits for all running nodes. With more than five
// nodes, five voters are enough. With zones, it waits until the votes are spread over
// them, which may leave three voters. Draining nodes need no vote. Afterwards the cluster
// survives the loss of any nodes that leaves a majority of the voters.
func (c *Cluster) WaitReady(ids ...string) {
	c.tb.Helper()
	c.wait("the nodes to be ready", func() string { return notReady(c.named(ids)) })
}

// WaitHealthy waits until all running nodes are ready, and every partition has a
// running primary and all its in-sync copies on the planned nodes. Draining nodes have
// then handed their votes over. The cluster notices a node that was cut off or paused only
// when its lease has expired, so wait for that first.
func (c *Cluster) WaitHealthy() {
	c.tb.Helper()
	c.wait("a healthy cluster", c.unhealthy)
}

// CheckHealthy returns what [Cluster.WaitHealthy] would still wait for, or nil.
func (c *Cluster) CheckHealthy() error { return asError(c.unhealthy()) }

func (c *Cluster) unhealthy() string {
	if reason := notReady(c.Nodes()); reason != "" {
		return reason
	}
	return c.unsettled()
}

// WaitPrimary waits until IsPrimary is true for the key on one node, and returns the ID
// of that node.
func (c *Cluster) WaitPrimary(key string) string {
	c.tb.Helper()
	primary := ""
	c.wait(fmt.Sprintf("a primary for %q", key), func() string {
		for _, node := range c.Nodes() {
			if p, err := node.GetPartition(key); err == nil && node.IsPrimary(p) {
				primary = node.GetMyNodeID()
				return ""
			}
		}
		return "no node is the primary"
	})
	return primary
}

// Leader waits until a node is the Raft leader, and returns its ID.
func (c *Cluster) Leader() string {
	c.tb.Helper()
	leader := ""
	c.wait("a Raft leader", func() string {
		if leader = c.CurrentLeader(); leader == "" {
			return "no node is the leader"
		}
		return ""
	})
	return leader
}

// wait waits until there is no reason left why the condition does not hold. The timeout begins again
// if a node was degraded meanwhile, because repeated faults make its probation longer than any timeout.
func (c *Cluster) wait(what string, whyNot func() string) {
	c.tb.Helper()
	for waited := c.config.Timeout; ; waited += c.config.Timeout {
		sawDegraded := false
		err := await.Poll(c.config.Timeout, func() error {
			sawDegraded = sawDegraded || c.hasDegradedNode()
			return asError(whyNot())
		})
		if err == nil {
			return
		}
		if !sawDegraded || waited >= longestProbation+c.config.Timeout {
			c.tb.Fatalf("clustertest: waited %s for %s: %v\n%s", waited, what, err, c.Describe())
			return
		}
	}
}

func (c *Cluster) hasDegradedNode() bool {
	return slices.ContainsFunc(c.Nodes(), func(node *clusterkit.ClusterKit) bool { return len(node.SlowNodes()) > 0 })
}

func asError(reason string) error {
	if reason == "" {
		return nil
	}
	return errors.New(reason)
}

// named returns the nodes of these IDs, all that run if there are none.
func (c *Cluster) named(ids []string) []*clusterkit.ClusterKit {
	c.tb.Helper()
	if len(ids) == 0 {
		return c.Nodes()
	}
	nodes := make([]*clusterkit.ClusterKit, len(ids))
	for i, id := range ids {
		nodes[i] = c.running(id).process.kit
	}
	return nodes
}

// notReady returns what keeps the nodes from being ready, "" if nothing does.
func notReady(nodes []*clusterkit.ClusterKit) string {
	for _, node := range nodes {
		if !node.HoldsLease() {
			return node.GetMyNodeID() + " holds no lease"
		}
	}
	for _, node := range nodes {
		if reason := votesPending(node.Map(), votersOf(node), nodes); reason != "" {
			return fmt.Sprintf("%s according to %s", reason, node.GetMyNodeID())
		}
	}
	return ""
}

// votesPending returns which of the nodes is still to get a vote, or that a vote is still to be
// taken away. It returns "" if the votes are in place.
func votesPending(m *clusterkit.Map, voting []string, nodes []*clusterkit.ClusterKit) string {
	all, up, votes := voters.Zones{}, voters.Zones{}, voters.Zones{}
	votersUp := 0
	drainingVoters := 0
	for _, n := range m.Nodes {
		if n.Draining {
			if slices.Contains(voting, n.ID) {
				drainingVoters++
			}
			continue
		}
		all[n.Zone]++
		if !n.Alive {
			continue
		}
		up[n.Zone]++
		if slices.Contains(voting, n.ID) {
			votes[n.Zone]++
			votersUp++
		}
	}
	limit := min(all.Limit(), up.Limit())
	stayingVoters := len(voting) - drainingVoters
	if stayingVoters >= voters.Max {
		limit = voters.Max
	}
	if len(all) > 1 && stayingVoters > limit {
		return "too many nodes vote"
	}
	for _, node := range nodes {
		id := node.GetMyNodeID()
		if n := m.Node(id); n != nil && n.Draining {
			continue
		}
		spreads := votersUp == len(voting) && votes.CanSpread(node.Options().Zone)
		if !slices.Contains(voting, id) && (len(voting) < limit || spreads) {
			return id + " is not a voter"
		}
	}
	return ""
}

// unsettled returns what is left to do in the eyes of a node that runs, "" if
// nothing is.
func (c *Cluster) unsettled() string {
	for _, node := range c.Nodes() {
		m := node.Map()
		if m == nil {
			return node.GetMyNodeID() + " has no map"
		}
		if reason := pendingHandOver(node, m); reason != "" {
			return fmt.Sprintf("%s, according to %s", reason, node.GetMyNodeID())
		}
		for i := range m.Partitions {
			p := &m.Partitions[i]
			if reason := c.unsettledPartition(m, p); reason != "" {
				return fmt.Sprintf("%s: %s, according to %s", p.ID, reason, node.GetMyNodeID())
			}
		}
	}
	return ""
}

// pendingHandOver returns what a draining node has yet to hand over in Raft, or "".
func pendingHandOver(node *clusterkit.ClusterKit, m *clusterkit.Map) string {
	if !slices.ContainsFunc(m.Nodes, func(n clusterkit.Node) bool { return n.Draining }) {
		return ""
	}
	seen := consensusOf(node)
	var voting []raft.ServerID
	for _, server := range seen.Servers {
		if server.Voter {
			voting = append(voting, raft.ServerID(server.ID))
		}
	}
	return voters.Majority(m, voting, seen.Leader).PendingHandOver()
}

func (c *Cluster) unsettledPartition(m *clusterkit.Map, p *clusterkit.Partition) string {
	nodes := c.Nodes()
	inSync := 0
	for _, node := range nodes {
		id := node.GetMyNodeID()
		copied, has := m.CurrentMember(p, id)
		wanted := slices.Contains(p.Desired, id)
		switch {
		case wanted && !has:
			return "no copy on " + id
		case has && !wanted:
			return "an extra copy on " + id
		case has && !p.IsInSync(copied):
			return "the copy on " + id + " is not in sync"
		case has:
			inSync++
		}
	}
	primary := c.Node(p.Primary)
	switch {
	case inSync < min(m.Config.ReplicationFactor, len(nodes)):
		return fmt.Sprintf("only %d in-sync copies", inSync)
	case primary == nil || !primary.IsPrimary(p):
		return fmt.Sprintf("IsPrimary is false on the primary %q", p.Primary)
	case p.Desired[0] != p.Primary && c.Node(p.Desired[0]) != nil:
		return p.Primary + " has not handed over to the planned primary yet"
	}
	return ""
}
