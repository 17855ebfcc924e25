package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const waitForBalance = "cluster wait --for balanced --timeout 30s"

// replacement is a cluster whose old nodes are all replaced by new ones.
type replacement struct {
	name              string
	old, added        int
	replicationFactor int
	zones             []string
	// inTurn stops each old node before the next is drained.
	inTurn bool
}

func TestThreeNodesReplaceThree(t *testing.T) {
	synctest.Test(t, replacement{old: 3, added: 3, replicationFactor: 3}.run)
}

func TestNewNodesReplaceAllOldOnes(t *testing.T) {
	need.Time(t)
	zones := []string{"a", "b", "c"}
	for _, r := range []replacement{
		{name: "three for three in turn", old: 3, added: 3, replicationFactor: 3, inTurn: true},
		{name: "in zones", old: 3, added: 3, replicationFactor: 3, zones: zones},
		{name: "in zones and in turn", old: 3, added: 3, replicationFactor: 3, zones: zones, inTurn: true},
		{name: "two for three", old: 3, added: 2, replicationFactor: 2},
		{name: "two for three in turn", old: 3, added: 2, replicationFactor: 2, inTurn: true},
		{name: "one for three", old: 3, added: 1, replicationFactor: 1},
		{name: "one for three in turn", old: 3, added: 1, replicationFactor: 1, inTurn: true},
		{name: "one for one", old: 1, added: 1, replicationFactor: 1},
		{name: "three for five", old: 5, added: 3, replicationFactor: 3},
	} {
		runInBubble(t, r.name, r.run)
	}
}

func (r replacement) run(t *testing.T) {
	config := clusterkit.Config{PartitionCount: 2, ReplicationFactor: r.replicationFactor}
	c := clustertest.New(t, clustertest.Config{Nodes: r.old, Cluster: config, Zones: r.zones})
	old := c.IDs()
	for i := range r.added {
		c.Add(fmt.Sprint("node-", r.old+i+1))
	}
	last := fmt.Sprint("node-", r.old+r.added)
	o := libraryOperator(t, c, "")
	o.env["KVCTL_ENDPOINTS"] = last + ":8080"
	o.says(waitForBalance)

	if !r.inTurn {
		for _, id := range old {
			o.says("node drain " + id)
		}
	}
	for _, id := range old {
		if r.inTurn {
			o.says("node drain " + id)
		}
		o.says(waitForBalance)
		if c.Leader() == id {
			t.Errorf("the wait has ended, but %s is still the leader", id)
		}
		c.PowerOff(id)
	}
	must(t, "a change without the old nodes", c.Node(last).SetMetadata(t.Context(), "replaced", "all"))
	for _, id := range old {
		o.says("node remove " + id)
	}
	o.says(waitForBalance)
}

func TestAnUndrainedNodeVotesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 2, ReplicationFactor: 1}})
		o := libraryOperator(t, c, "")
		o.says("node drain node-1")
		o.says("node drain node-2")
		o.says(waitForBalance)
		o.says("status", "Raft voters: node-3\n")
		if list := o.run("node", "ls"); strings.Count(list, "drained") != 2 {
			t.Errorf("two nodes may stop, but the list is\n%s", list)
		}

		o.says("node undrain node-1")
		o.says("node undrain node-2")
		o.says(waitForBalance)
		o.says("status", "Raft voters: node-1, node-2, node-3\n")
	})
}

func TestBalancedFailsWhileOneMoreStopCostsTheMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 2, ReplicationFactor: 1}})
		o := libraryOperator(t, c, "")
		o.says(waitForBalance)
		holdsCopy := func(id string) bool {
			return slices.ContainsFunc(c.Map().Partitions, func(p clusterkit.Partition) bool { return p.Primary == id })
		}
		empty := slices.DeleteFunc(c.IDs(), holdsCopy)[0]
		c.Stop(empty)
		o.refused("2 of 3 voters are up: start or remove "+empty, "cluster", "wait", "--for", "balanced", "--timeout", "5s")
		o.says("node remove " + empty)
		o.says(waitForBalance)
	})
}

func TestNodeIsNotDrainedWhileItsVoteIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = `"nodes":[{"id":"n1","raft_id":"n1/1","alive":true,"draining":true},{"id":"n2","raft_id":"n2/1","alive":true}]`
		addr := script(t, map[string]string{
			"GET /nodes":            `200 {` + nodes + `}`,
			"GET /cluster":          `200 {"leader":"n1","config":{"replication_factor":1},` + nodes + `}`,
			"GET /consensus/stats":  `200 {"servers":[{"id":"n1/1","voter":true},{"id":"n2/1","voter":true}]}`,
			"GET /partitions/stats": "200 {}",
			"GET /v1/partitions":    "404",
		})
		if got := kvctlRun(t, "", "--endpoints", addr, "node", "ls"); !strings.Contains(got.stdout, "draining") {
			t.Errorf("n1 is empty, but must not count as drained: %+v", got)
		}
	})
}
