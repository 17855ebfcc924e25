package state

import (
	"math"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Endangered reports whether all in-sync replicas of a partition are in the memory of stopping nodes.
func Endangered(m *topology.Map, p *topology.Partition) bool { return endangered(m, p.InSync) }

func endangered(m *topology.Map, inSync []topology.Member) bool {
	return slices.ContainsFunc(inSync, m.Present) && !anyStays(m, inSync)
}

// anyStays reports whether one of the members is up, and is not about to lose its data.
func anyStays(m *topology.Map, members []topology.Member) bool {
	return slices.ContainsFunc(members, func(c topology.Member) bool {
		isVolatile := strings.HasPrefix(c.Store, VolatilePrefix)
		return m.Present(c) && (!isVolatile || !m.Node(c.Node).Stopping)
	})
}

// Evacuations returns the steps that give each endangered partition a learner on a node that stays.
// That is a planned node if possible. Otherwise the plan does not change, so the partition moves
// back after the restart.
func Evacuations(m *topology.Map) (steps []Step) {
	if !slices.ContainsFunc(m.Nodes, func(n topology.Node) bool { return n.Stopping }) {
		return nil
	}
	hosts := newHosts(m)
	hosts.maxLearners = math.MaxInt // the stopping node waits only for seconds
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if !Endangered(m, p) || anyStays(m, p.Members) {
			continue
		}
		if host := evacuationHost(hosts, runningNodes(m, p)); host != nil {
			steps = append(steps, Step{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, Learner: host.ID})
		}
	}
	return steps
}

func evacuationHost(hosts *hosts, running []*topology.Node) *topology.Node {
	for _, n := range running {
		if !n.Stopping {
			return n
		}
	}
	return hosts.assign(running)
}
