package controlsim

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// This file is the planner of controller/planner.go during the term of a leader.

// tick reviews the map at intervals, as long as the term of the table lasts.
func (c *simControl) tick(table *lease.Table) {
	if c.table == table {
		c.review()
		c.n.sleep(state.ReviewInterval, func() { c.tick(table) })
	}
}

// review does the work of planner.once.
func (c *simControl) review() {
	if c.table == nil || c.n.m == nil {
		return
	}
	if c.reviewing {
		c.again = true
		return
	}
	c.reviewing = true
	c.n.step(c.desire)
}

func (c *simControl) reviewed() {
	c.reviewing = false
	if c.again {
		c.again = false
		c.review()
	}
}

func (c *simControl) attendance() state.Attendance {
	return c.absences.Observe(c.n.m, nil, c.n.clock(), c.n.w.opt.reReplicate)
}

func (c *simControl) desire() {
	n := c.n
	m := n.m
	basis := state.PlanBasis{Nodes: state.Placeable(m, c.attendance()), Replicas: m.Config.ReplicationFactor, Paused: m.Paused}
	if basis.Equal(c.planned) {
		c.move()
		return
	}
	changes, err := state.Replan(m, basis.Nodes)
	if err != nil {
		n.w.violate("plan: %v", err)
	}
	if len(changes) == 0 {
		c.planned = basis
		c.move()
		return
	}
	n.step(func() {
		c.apply(state.Plan{Term: c.number, Desired: changes}, func(_ state.Result, err error) {
			if err == nil {
				c.planned = basis
			}
			c.move()
		})
	})
}

func (c *simControl) move() {
	steps := c.shortages.Substitutes(c.n.m, c.n.clock())
	if len(steps) == 0 {
		steps = state.NextMoves(c.n.m, c.attendance())
	}
	if len(steps) == 0 {
		c.changeServers()
		return
	}
	c.n.step(func() {
		c.apply(state.Move{Term: c.number, Steps: steps}, func(state.Result, error) { c.changeServers() })
	})
}

func (c *simControl) changeServers() {
	n := c.n
	if c.table == nil {
		c.reviewed()
		return
	}
	servers := c.servers.Observe(n.w.raft.servers, n.m, func(node topology.Node) bool {
		applied := c.table.Applied[state.Session{Node: node.ID, Incarnation: node.Incarnation}]
		return applied > 0 && applied+voters.PromotionLag >= uint64(n.applied)
	}, n.clock())
	change, ok := voters.Next(servers)
	if !ok {
		c.reviewed()
		return
	}
	if change.Kind == voters.Resignation {
		n.w.raft.handOnTo(n, voters.Successors(servers))
		c.reviewed()
		return
	}
	if change.Kind == voters.Removal && change.Id == c.servers.Self {
		n.w.raft.handOn(n)
		c.reviewed()
		return
	}
	n.w.say("%s: %s of server %s", n.name, change.Kind, change.Id)
	n.w.raft.propose(n, nil, func(servers []raft.Server) []raft.Server {
		i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == change.Id })
		switch {
		case i < 0:
		case change.Kind == voters.Promotion:
			servers[i].Suffrage = raft.Voter
		case change.Kind == voters.Demotion:
			servers[i].Suffrage = raft.Nonvoter
		case change.Kind == voters.Removal:
			servers = slices.Delete(servers, i, i+1)
		}
		return servers
	}, func(state.Result, error) { c.reviewed() })
}
