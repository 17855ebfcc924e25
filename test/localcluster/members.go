package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Members returns the nodes that have not left the cluster.
func (c *Cluster) Members() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes()), (*Node).HasLeft)
}

// Join adds a node, starts it, and returns its number.
func (c *Cluster) Join(ctx context.Context) (int, error) {
	i, err := c.Add()
	if err != nil {
		return 0, err
	}
	return i, c.Restart(ctx, i)
}

// Readmit starts node i, which has left, with an empty disk. The node joins the
// cluster as a new one.
func (c *Cluster) Readmit(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	if !n.HasLeft() {
		return fmt.Errorf("%s has not left", n.ID)
	}
	if err := c.Wipe(i); err != nil {
		return err
	}
	n.lastIncarnation.Store(0)
	n.left.Store(false)
	return n.Start(ctx)
}

// Drain moves all data off node i, and waits until the node is empty.
func (c *Cluster) Drain(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	if err := c.order(ctx, n, "drain"); err != nil {
		return err
	}
	hasReplica := func(p client.Partition) bool { return slices.Contains(p.Members, client.Member{Node: n.ID}) }
	return poll(ctx, n.died, func() error {
		status, err := c.Status(ctx)
		if err == nil && slices.ContainsFunc(status.Partitions, hasReplica) {
			return fmt.Errorf("%s is not empty", n.ID)
		}
		return err
	})
}

// Undrain ends the drain of node i.
func (c *Cluster) Undrain(ctx context.Context, i int) error {
	return c.order(ctx, c.Nodes()[i], "undrain")
}

// Decommission removes node i from the cluster, and waits until it has [Cluster.Left].
func (c *Cluster) Decommission(ctx context.Context, i int) error {
	if err := c.order(ctx, c.Nodes()[i], "decommission?timeout=5s"); err != nil {
		return err
	}
	return c.Left(ctx, i)
}

// Left waits until node i has ended by itself with exit code 0, after the cluster was asked to
// remove it. The node then no longer belongs to the cluster, but keeps its number.
func (c *Cluster) Left(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	p := n.expectEnd()
	if p == nil {
		return fmt.Errorf("%s has never run", n.ID)
	}
	if err := p.WaitSuccess(ctx); err != nil {
		return fmt.Errorf("%s has not left: %w", n.ID, err)
	}
	n.left.Store(true)
	n.log.Info("left", "node", n.ID)
	return nil
}

// order sends an administrative request about a node, with its current Raft ID. It asks one other
// node after the other, until one has executed the request or ctx ends.
func (c *Cluster) order(ctx context.Context, about *Node, what string) error {
	var raftID string
	return poll(ctx, nil, func() error {
		if raftID == "" {
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			raftID = member(status, about).RaftID
		}
		if raftID == "" {
			return fmt.Errorf("the cluster does not know %s", about.ID)
		}
		failure := errors.New("no other node is running")
		for _, n := range c.Members() {
			if n == about || !n.Running() {
				continue
			}
			_, failure = n.request(ctx, n.operator, http.MethodPost, "/nodes/"+url.PathEscape(raftID)+"/"+what, "")
			if failure == nil {
				return nil
			}
		}
		return failure
	})
}
