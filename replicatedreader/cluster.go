package replicatedreader

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
)

// cluster is the directories of the stopped nodes.
type cluster struct {
	nodes []*node
}

// open opens the directories, and checks that they have every acknowledged command. The caller
// must call close, also after an error.
func (c *cluster) open(dataDirs []string) error {
	if len(dataDirs) == 0 {
		return errors.New("no directories: name the DataDir of every node")
	}
	for _, dir := range dataDirs {
		if err := c.add(dir); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
	}
	for _, n := range c.nodes {
		if err := c.checkComplete(n); err != nil {
			return fmt.Errorf("%s: %w", n.dataDir, err)
		}
	}
	return nil
}

func (c *cluster) add(dataDir string) error {
	n := &node{dataDir: dataDir}
	c.nodes = append(c.nodes, n)
	if err := n.open(); err != nil {
		return err
	}
	if first := c.nodes[0]; first.alone.From != n.alone.From {
		return fmt.Errorf("it belongs to another cluster than %s: name the directories of one cluster", first.dataDir)
	}
	if twin := c.node(n.alone.NodeID); twin != n {
		return fmt.Errorf("the node %s is already in the list, with the directory %s: name each node once", n.alone.NodeID, twin.dataDir)
	}
	return nil
}

// checkComplete returns an error unless the directories include a quorum, and an in-sync replica of
// each partition, according to the last map of one node. Some node of a quorum has the latest map, but
// it is unknown which. So every node's map must pass.
func (c *cluster) checkComplete(n *node) error {
	present := []string{n.alone.NodeID}
	for _, id := range n.alone.Lost {
		if c.node(id) != nil {
			present = append(present, id)
		}
	}
	plan, err := clusterkit.PlanRecovery(n.controlDir, present...)
	if err != nil {
		return err
	}
	missing := strings.Join(plan.Lost, ", ")
	if !plan.HasMajority {
		return fmt.Errorf("its cluster has too many other nodes that may have later commands: add the directories of %s", missing)
	}
	for id, p := range plan.Partitions {
		inSync := p.Loss == clusterkit.LossNone || p.Loss == clusterkit.LossPossible
		// If no node is missing, it does not matter where an outdated map expects the replicas.
		held := slices.ContainsFunc(p.Nodes, func(holder string) bool { return c.node(holder).assigned[uint32(id)] })
		switch {
		case missing != "" && (!inSync || !held):
			return fmt.Errorf("no directory has an in-sync replica of %s: add the directories of %s", p.ID, missing)
		case !inSync:
			return fmt.Errorf("%s has lost all its in-sync replicas: start the old program, and recover the partition there", p.ID)
		}
	}
	return nil
}

// node returns the first node with this ID, or nil.
func (c *cluster) node(id string) *node {
	for _, n := range c.nodes {
		if n.alone.NodeID == id {
			return n
		}
	}
	return nil
}

func (c *cluster) partitionCount() int { return len(c.nodes[0].alone.Partitions) }

// replicas returns the replicas of a partition, by node ID, so that the order of the arguments of
// [Read] does not matter.
func (c *cluster) replicas(id uint32) (all []*replica) {
	for _, n := range c.nodes {
		if n.assigned[id] {
			all = append(all, inspectReplica(n, id))
		}
	}
	slices.SortFunc(all, func(a, b *replica) int { return strings.Compare(a.node.alone.NodeID, b.node.alone.NodeID) })
	return all
}

func (c *cluster) close() (err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, n.close())
	}
	return err
}
