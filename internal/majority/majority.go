// Package majority says whether nodes can be stopped without costing Raft its majority.
//
// The nodes ask it for their surveys. kvctl asks it to show which drained nodes must keep running.
package majority

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// SafeVoters is the smallest number of voters that can lose one.
const SafeVoters = 3

// Of returns the smallest majority of the given number of voters.
func Of(voters int) int { return voters/2 + 1 }

// Cluster is what one node knows about the nodes and their votes.
type Cluster struct {
	Nodes []Node
	// Voters has the Raft IDs that vote. The ID of a lost disk belongs to no node.
	Voters []string
	// Leader is the node ID of the Raft leader, or "".
	Leader            string
	ReplicationFactor int
}

// Node is a node of the map.
type Node struct {
	ID, RaftID string
	// Up is true if the node has a session, and is not about to stop.
	Up       bool
	Draining bool
}

func (n Node) isUp() bool       { return n.Up }
func (n Node) isDown() bool     { return !n.Up }
func (n Node) isDraining() bool { return n.Draining }
func (n Node) stays() bool      { return !n.Draining }

func (c Cluster) votes(n Node) bool { return slices.Contains(c.Voters, n.RaftID) }
func (c Cluster) leads(n Node) bool { return n.ID == c.Leader }

// WhyNotStop returns why an operator must stop neither the draining nodes nor any other single
// node yet. It returns "" if nothing speaks against that.
func (c Cluster) WhyNotStop() string { return cmp.Or(c.WhyDrainedAreNeeded(), c.WhyNoSpareVote()) }

// WhyNoSpareVote returns a reason if the stop of one more voter would cost the majority, or "".
//
// A cluster of one or two nodes never has a spare vote, so waiting for one would never end. Such
// a cluster gets no reason while all its nodes are up. Neither does a cluster that shrinks to that
// size, while a draining node still runs: that node is the next to stop. Once the drained nodes
// have stopped, only the nodes that stay count.
func (c Cluster) WhyNoSpareVote() string {
	votersUp := len(c.nodes(c.votes, Node.isUp))
	if votersUp > Of(len(c.Voters)) {
		return ""
	}
	allUp := len(c.nodes(Node.isDown)) == 0
	small := len(c.nodes(Node.stays)) < SafeVoters
	shrinking := len(c.nodes(Node.isDraining, Node.isUp)) > 0
	shrunk := len(c.nodes(Node.stays, Node.isDown)) == 0 && c.canReplaceDrained() && votersUp >= Of(len(c.Voters))
	if small && (allUp || shrinking || shrunk) {
		return ""
	}
	fix := "wait until more nodes vote"
	if down := c.nodes(Node.isDown, c.mayVote); len(down) > 0 {
		fix = "start or remove " + names(down)
	}
	return fmt.Sprintf("one more stop would cost the Raft majority, because %d of %d voters are up: %s", votersUp, len(c.Voters), fix)
}

// mayVote reports whether a node has a vote or can get one. A draining node gets one only if too
// few nodes stay to take its copies.
func (c Cluster) mayVote(n Node) bool {
	return c.votes(n) || n.stays() || len(c.nodes(Node.stays)) < c.ReplicationFactor
}

// WhyDrainedAreNeeded returns a reason if the draining nodes that run cannot all be stopped, or "".
func (c Cluster) WhyDrainedAreNeeded() string {
	drained := c.nodes(c.votes, Node.isDraining, Node.isUp)
	left := len(c.nodes(c.votes, Node.stays, Node.isUp))
	if len(drained) == 0 || left >= Of(len(c.Voters)) {
		return c.PendingHandOver()
	}
	return fmt.Sprintf("a stop of %s would cost the Raft majority, because only %d of %d voters are up and not drained: %s",
		names(drained), left, len(c.Voters), c.fixForDrained())
}

func (c Cluster) fixForDrained() string {
	down := c.nodes(Node.stays, Node.isDown)
	switch {
	case len(down) > 0:
		return "start or remove " + names(down)
	case !c.canReplaceDrained():
		return "add nodes, or undrain some"
	default:
		return "wait until the votes are handed over"
	}
}

// PendingHandOver returns what the Raft leader has yet to take from a draining node that runs, or
// "". It returns "" too if the leader may never do so, because too few nodes stay.
func (c Cluster) PendingHandOver() string {
	if !c.canReplaceDrained() {
		return ""
	}
	if leader := c.nodes(c.leads, Node.isDraining); len(leader) > 0 {
		return c.Leader + " is drained, but has not handed the Raft leadership over yet"
	}
	running := c.nodes(c.votes, Node.isDraining, Node.isUp)
	// One draining node keeps its vote if that makes the number of voters odd.
	breaksTies := len(c.nodes(c.votes, Node.isDraining)) == 1 && len(c.Voters)%2 == 1
	if len(running) == 0 || breaksTies && !c.hasCandidate() {
		return ""
	}
	return "the Raft votes of drained nodes are not handed over yet: keep " + names(running) + " running"
}

// hasCandidate reports whether a node that stays could take one more vote.
func (c Cluster) hasCandidate() bool {
	return len(c.nodes(Node.stays, Node.isUp)) > len(c.nodes(c.votes, Node.stays, Node.isUp))
}

// canReplaceDrained reports whether enough other nodes are up to take all copies.
func (c Cluster) canReplaceDrained() bool {
	return len(c.nodes(Node.stays, Node.isUp)) >= c.ReplicationFactor
}

// nodes returns the nodes that meet all conditions.
func (c Cluster) nodes(conditions ...func(Node) bool) []Node {
	selected := slices.Clone(c.Nodes)
	for _, meets := range conditions {
		selected = slices.DeleteFunc(selected, func(n Node) bool { return !meets(n) })
	}
	return selected
}

func names(nodes []Node) string {
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = n.ID
	}
	return strings.Join(ids, ", ")
}
