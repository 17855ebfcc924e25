package state

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Replan returns the partitions whose plan changes when replicas may be placed on the given nodes.
// While moves are paused, it returns only partitions that have lost a node or were never planned.
//
// It balances the plan as if all disks had room, and then diverts the replicas that do not fit: see [Divert].
func Replan(m *topology.Map, nodes []placement.Node) ([]PlannedNodes, error) {
	if len(nodes) == 0 {
		return nil, nil
	}
	r := replanner{m: m, nodes: nodes}
	plan, err := r.cheapestPlan()
	if err != nil {
		return nil, err
	}
	mayChange := func(p *topology.Partition) bool {
		return !m.Paused || r.isRepair(m.Partitions[p.Index].Desired, plan[p.Index])
	}
	draft := draftOf(m)
	for i, wanted := range plan {
		if p := &draft.Partitions[i]; mayChange(p) {
			r.adopt(p, wanted)
		}
	}
	if len(m.Disks) > 0 {
		newDiverter(draft, nodes, mayChange).run()
	}
	return changedPlans(m, draft), nil
}

// adopt gives a partition a balanced plan, and keeps the diversions that still apply to it.
func (r replanner) adopt(p *topology.Partition, balanced []string) {
	diverted := p.Diverted
	unchanged := slices.Equal(balanced, balancedNodes(p))
	if unchanged && !slices.ContainsFunc(p.Desired, r.isExcluded) {
		return
	}
	setPlan(p, balanced, nil)
	for _, d := range diverted {
		applies := slices.Contains(p.Desired, d.From) && !slices.Contains(p.Desired, d.To) && !r.isExcluded(d.To)
		if applies && keepsZoneSpread(r.m, p, d.From, d.To) {
			divertReplica(p, d.From, d.To)
		}
	}
}

// replanner has the arguments of [Replan].
type replanner struct {
	m     *topology.Map
	nodes []placement.Node
}

// layout lists some nodes for each partition, with the primary first.
type layout = [][]string

// cheapestPlan returns the balanced plan in teams that leaves the least data to copy.
//
// The planner stays close to the layout that it starts from. Normally that is the previous
// plan, so that migrations continue. But after an undrain, for example, the previous plan omits replicas
// that the node still has. A plan that starts from the existing replicas is then cheaper.
func (r replanner) cheapestPlan() (layout, error) {
	previous := r.layoutOf(r.previousNodes)
	continued, err := placement.PlanInTeams(r.requestFrom(previous))
	if err != nil || sameReplicas(continued, r.layoutOf(balancedNodes)) {
		return continued, err // a plan that is still balanced stays, because it may include manual moves
	}
	assigned := r.layoutOf(assignedNodes)
	filled := r.layoutOf(r.filledNodes)
	planFrom := placement.PlanInTeams
	if !sameReplicas(filled, previous) && placement.HasOnlyTeams(continued) && r.isHalfway() {
		// If a change is undone halfway, the fewest copies would leave the replicas scattered for good.
		planFrom = placement.PlanInTeamsAtAnyCost
	}
	plans := []layout{continued}
	for _, start := range []layout{assigned, filled} {
		if sameReplicas(start, previous) {
			continue
		}
		plan, err := planFrom(r.requestFrom(start))
		if err != nil {
			return nil, err
		}
		plans = append(plans, plan)
	}
	if slices.ContainsFunc(plans[1:], placement.HasOnlyTeams) {
		// Complete teams are worth more copies, because the existing replicas lead to them within the limit.
		plans = slices.DeleteFunc(plans, func(plan layout) bool { return !placement.HasOnlyTeams(plan) })
	} else if r.isSingleJoin() {
		// Saving a few copies would leave guests that the next joins cannot gather within their limit.
		return continued, nil
	}
	return slices.MinFunc(plans, func(a, b layout) int {
		moreToFinish := placement.Moves(filled, a) - placement.Moves(filled, b)
		moreToStart := placement.Moves(assigned, a) - placement.Moves(assigned, b)
		return cmp.Or(moreToFinish, moreToStart)
	}), nil
}

// isSingleJoin reports whether the nodes are those of the previous plan, and one more that has no replicas.
func (r replanner) isSingleJoin() bool {
	planned, assigned := nodesIn(r.m, balancedNodes), nodesIn(r.m, assignedNodes)
	added := slices.DeleteFunc(slices.Clone(r.nodes), func(n placement.Node) bool { return planned[n.ID] })
	return len(added) == 1 && len(r.nodes) == len(planned)+1 && !assigned[added[0].ID]
}

// nodesIn returns the set of nodes that nodesOf lists for any partition.
func nodesIn(m *topology.Map, nodesOf func(*topology.Partition) []string) map[string]bool {
	nodes := make(map[string]bool)
	for i := range m.Partitions {
		for _, id := range nodesOf(&m.Partitions[i]) {
			nodes[id] = true
		}
	}
	return nodes
}

// isHalfway reports whether the existing replicas are between two plans: they are not balanced, even
// for the nodes that hold them. For example, a drain is halfway once its first copy has finished.
func (r replanner) isHalfway() bool {
	hasReplica := nodesIn(r.m, r.filledNodes)
	holders := replanner{m: r.m}
	for _, n := range r.m.Nodes {
		if hasReplica[n.ID] {
			holders.nodes = append(holders.nodes, placement.Node{ID: n.ID, Weight: n.Weight, Zone: n.Zone})
		}
	}
	filled := holders.layoutOf(r.filledNodes)
	balanced, err := placement.Plan(holders.requestFrom(filled))
	return err == nil && !sameReplicas(balanced, filled)
}

func (r replanner) requestFrom(start layout) placement.Request {
	return placement.Request{
		Partitions:        len(r.m.Partitions),
		ReplicationFactor: r.m.Config.ReplicationFactor,
		Nodes:             r.nodes,
		Current:           start,
	}
}

// layoutOf returns the nodes of each partition, without duplicates and nodes that can have no replicas.
func (r replanner) layoutOf(nodesOf func(*topology.Partition) []string) layout {
	all := make(layout, len(r.m.Partitions))
	for i := range all {
		for _, id := range nodesOf(&r.m.Partitions[i]) {
			if !r.isExcluded(id) && !slices.Contains(all[i], id) {
				all[i] = append(all[i], id)
			}
		}
	}
	return all
}

func (r replanner) isExcluded(id string) bool {
	return !slices.ContainsFunc(r.nodes, func(n placement.Node) bool { return n.ID == id })
}

// previousNodes returns the previous plan. If that plan has lost a node, it adds the other in-sync
// replicas, and then the remaining members, such as substitutes.
func (r replanner) previousNodes(p *topology.Partition) []string {
	balanced := balancedNodes(p)
	if len(balanced) > 0 && !slices.ContainsFunc(balanced, r.isExcluded) {
		return balanced
	}
	return slices.Concat([]string{p.Primary}, balanced, assignedNodes(p))
}

// assignedNodes returns the nodes that have a replica or are receiving one.
func assignedNodes(p *topology.Partition) []string {
	return primaryAnd(p, slices.Concat(p.InSync, p.Members))
}

// filledNodes returns the nodes that presumably have the data. The oldest members count even if they are
// out of sync: they date from before any move, and after a restart they only have to catch up.
func (r replanner) filledNodes(p *topology.Partition) []string {
	oldest := p.Members[:min(len(p.Members), r.m.Config.ReplicationFactor)]
	return primaryAnd(p, slices.Concat(p.InSync, oldest))
}

func primaryAnd(p *topology.Partition, members []topology.Member) []string {
	ids := []string{p.Primary}
	for _, member := range members {
		ids = append(ids, member.Node)
	}
	return ids
}

// sameReplicas reports whether two layouts differ at most in the order of the nodes.
func sameReplicas(a, b layout) bool {
	return slices.EqualFunc(a, b, func(x, y []string) bool {
		isMissing := func(id string) bool { return !slices.Contains(y, id) }
		return len(x) == len(y) && !slices.ContainsFunc(x, isMissing)
	})
}

// isRepair reports whether the plan of a partition must change even during a pause.
func (r replanner) isRepair(before, wanted []string) bool {
	if len(before) == 0 || slices.ContainsFunc(before, r.isLost) {
		return true
	}
	// The plan is short if a node was removed before its replacement joined.
	isNew := func(id string) bool { return !isPlanned(r.m, id) }
	return len(before) < len(wanted) && len(r.m.Removed) > 0 && slices.ContainsFunc(wanted, isNew)
}

// isLost reports whether a node can no longer have replicas, for a reason other than a drain.
func (r replanner) isLost(id string) bool {
	n := r.m.Node(id)
	return r.isExcluded(id) && (n == nil || !n.Alive || !n.Draining)
}
