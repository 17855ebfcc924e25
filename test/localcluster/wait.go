package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const pollInterval = 50 * time.Millisecond

// poll calls try until it returns nil or ctx ends. It fails at once when died, if not nil, returns an error.
func poll(ctx context.Context, died, try func() error) error {
	var reason error
	for {
		if died != nil {
			if err := died(); err != nil {
				return err
			}
		}
		err := try()
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil { // an attempt that ctx has cut short explains nothing
			reason = err
		}
		if sleep.For(ctx, pollInterval) != nil {
			return fmt.Errorf("%w (%w)", reason, context.Cause(ctx))
		}
	}
}

// goal is a state of the cluster to wait for.
type goal struct {
	name string
	// everyone is true if all nodes must be running.
	everyone bool
	// settled is true if no copy and no primary may still have to move.
	settled bool
	reached func(client.Health) bool
}

var (
	ready    = goal{name: "ready", reached: func(h client.Health) bool { return h == client.Healthy || h == client.UnderReplicated }}
	inSync   = goal{name: "in sync", everyone: true, reached: func(h client.Health) bool { return h == client.Healthy }}
	balanced = goal{name: "balanced", everyone: true, settled: true, reached: inSync.reached}
)

// WaitReady waits until every running node is ready, and every partition has a
// live primary and enough copies for writes.
func (c *Cluster) WaitReady(ctx context.Context) error { return c.wait(ctx, ready) }

// WaitInSync waits until all nodes are running and ready, and every partition
// has all its copies in sync. It also waits until Raft has enough voters, and
// each of them is a node that still exists. Before that, the loss of one more
// disk could be the loss of the cluster.
func (c *Cluster) WaitInSync(ctx context.Context) error { return c.wait(ctx, inSync) }

// WaitBalanced is like [Cluster.WaitInSync], and also waits until every copy and every primary is on
// its planned node.
func (c *Cluster) WaitBalanced(ctx context.Context) error { return c.wait(ctx, balanced) }

// WaitEven waits until no primary moves any more. First no node may have more than its share,
// which shows that the plan includes all nodes.
func (c *Cluster) WaitEven(ctx context.Context) error {
	err := poll(ctx, c.died, func() error {
		if err := c.missing(ctx, inSync); err != nil {
			return err
		}
		status, err := c.Status(ctx)
		if err != nil {
			return err
		}
		_, led, err := c.Busiest(status)
		if nodes := len(c.Nodes()); led > (len(status.Partitions)+nodes-1)/nodes {
			return fmt.Errorf("one node is still the primary of %d partitions", led)
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.WaitBalanced(ctx)
}

// wait waits for a goal. It fails at once when a node ends by itself.
func (c *Cluster) wait(ctx context.Context, g goal) error {
	if err := poll(ctx, c.died, func() error { return c.missing(ctx, g) }); err != nil {
		return fmt.Errorf("cluster not %s: %w", g.name, err)
	}
	return nil
}

func (c *Cluster) died() error {
	for _, n := range c.Nodes() {
		if err := n.died(); err != nil {
			return err
		}
	}
	return nil
}

// missing returns an error that describes what the goal still needs. It returns
// nil when every running node reports that the goal is reached.
func (c *Cluster) missing(ctx context.Context, g goal) error {
	var running []*Node
	for _, n := range c.Nodes() {
		if n.Running() {
			running = append(running, n)
		} else if g.everyone && !n.left.Load() {
			return fmt.Errorf("%s is not running; its log: %s", n.ID, n.LogFile)
		}
	}
	for _, n := range running {
		if err := n.probe(ctx, "/readyz"); err != nil {
			return err
		}
		status, err := n.client.Status(ctx)
		if err != nil {
			return err
		}
		if err := c.missingIn(status, g); err != nil {
			return fmt.Errorf("according to %s, %w", n.ID, err)
		}
		if !g.everyone {
			continue
		}
		if err := missingVoters(ctx, n, status); err != nil {
			return fmt.Errorf("according to %s, %w", n.ID, err)
		}
		if !g.settled {
			continue
		}
		if err := missingMoves(ctx, n); err != nil {
			return fmt.Errorf("according to %s, %w", n.ID, err)
		}
	}
	return nil
}

// missingMoves returns an error if partitions still have to move, according to a node.
func missingMoves(ctx context.Context, n *Node) error {
	var stats struct {
		Moving int `json:"moving"`
	}
	if err := n.call(ctx, http.MethodGet, "/partitions/stats", "", &stats); err != nil {
		return err
	}
	if stats.Moving > 0 {
		return fmt.Errorf("%d partitions still have to move", stats.Moving)
	}
	return nil
}

// fewVoters is the minimum number of Raft voters in a cluster with at least
// that many nodes.
const fewVoters = 3

// missingVoters returns an error if Raft lacks voters, or has a voter that has
// left, according to a node.
func missingVoters(ctx context.Context, n *Node, status *client.Status) error {
	var consensus struct {
		Servers []struct {
			ID    string `json:"id"`
			Voter bool   `json:"voter"`
		} `json:"servers"`
	}
	if err := n.call(ctx, http.MethodGet, "/consensus/stats", "", &consensus); err != nil {
		return err
	}
	voters := 0
	for _, s := range consensus.Servers {
		if !s.Voter {
			continue
		}
		voters++
		if !slices.ContainsFunc(status.Nodes, func(m client.Node) bool { return m.RaftID == s.ID }) {
			return fmt.Errorf("%s has left, but is still a Raft voter", s.ID)
		}
	}
	if len(status.Nodes) >= fewVoters && voters < fewVoters {
		return fmt.Errorf("there are %d Raft voters, %d are needed", voters, fewVoters)
	}
	return nil
}

// missingIn returns an error that describes what the goal still needs,
// according to one status of the cluster.
func (c *Cluster) missingIn(status *client.Status, g goal) error {
	for _, n := range c.Nodes() {
		if n.Running() && !sessionOpen(status, n) {
			return fmt.Errorf("%s has not opened its session", n.ID)
		}
		if !n.Running() && member(status, n).Alive {
			return fmt.Errorf("%s is still alive", n.ID)
		}
	}
	if len(status.Partitions) == 0 {
		return errors.New("no partition has been assigned")
	}
	for _, p := range status.Partitions {
		if h := status.Health(p); !g.reached(h) {
			return fmt.Errorf("%s is %s", p.ID, h)
		}
	}
	return nil
}

// sessionOpen reports whether a running node has joined the cluster since its
// last start.
func sessionOpen(status *client.Status, n *Node) bool {
	m := member(status, n)
	return m.Alive && m.Incarnation > n.lastIncarnation.Load()
}

// member returns the status of a node, the zero value if it never joined.
func member(status *client.Status, n *Node) client.Node {
	for _, m := range status.Nodes {
		if m.ID == n.ID {
			return m
		}
	}
	return client.Node{}
}
