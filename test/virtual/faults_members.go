package virtual

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// operatorWaits is how long an operator waits for a change while faults are under way.
const operatorWaits = 5 * time.Second

func joinNode(e *episode) {
	e.now("add a node", func() { e.story.tell("%s joins", e.join()) })
}

// removeNode decommissions a node, and switches it off as soon as that has succeeded.
func removeNode(e *episode) {
	id := e.take()
	decommission := e.checkedRemoval(id, (*clusterkit.ClusterKit).Decommission)
	e.now("decommission "+e.name(id), func() {
		err := e.operate(id, operatorWaits, decommission)
		if err == nil {
			e.story.tell("%s has left, and is switched off", id)
			e.retire(id)
			return
		}
		e.story.tell("%s has not left yet: %v", id, err)
		e.leaving = append(e.leaving, id)
		e.afterService("decommission "+id+" again", func() {
			e.insist(id, decommission)
			e.retire(id)
		})
	})
	e.mute(id) // it logs an error when it learns of its removal
}

func drainNode(e *episode) {
	id := e.take()
	e.now("drain "+e.name(id), func() {
		err := e.operate("", operatorWaits, func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Drain(ctx, id) })
		if err != nil {
			e.story.tell("the drain has failed: %v", err)
		}
	})
	e.afterService("undrain "+id, func() {
		e.insist("", func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Undrain(ctx, id) })
	})
}

// changeWeight moves copies and primaries to a node, or away from it.
func changeWeight(e *episode) {
	id := e.anyNode()
	weight := oneOf(e.rng, 1, 2, 10)
	e.now(fmt.Sprintf("give %s the weight %d", e.name(id), weight), func() {
		err := e.operate("", operatorWaits, func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.SetWeight(ctx, id, weight) })
		if err != nil {
			e.story.tell("the change has failed: %v", err)
		}
	})
}

// replaceMachine replaces one machine, or all machines of a small cluster.
func replaceMachine(e *episode) {
	if len(e.members) == minNodes && len(e.retired) == 0 && e.rng.IntN(2) == 0 {
		replaceAllMachines(e)
		return
	}
	if mayGrow(e) && len(e.members) >= minNodes && e.rng.IntN(3) == 0 {
		loseMachineAfterReplacement(e)
		return
	}
	replaceLostMachine(e)
}

// loseMachineAfterReplacement adds a node for a dead one, which is not removed, and soon loses another.
// The new node must have taken the vote by then, or a cluster of three would lose its quorum.
func loseMachineAfterReplacement(e *episode) {
	const pause = 20 * time.Second
	first, second := e.take(), e.take()
	e.strikeUntilEnd("powercut", first)
	e.now("add a node", func() {
		e.story.tell("%s joins", e.join())
		_ = sleep.For(e.t.Context(), pause)
	})
	e.strikeUntilEnd("powercut", second)
	// Only a quorum can record that a session has ended.
	isRecorded := func() bool { return !e.cluster.Map().Node(second).Alive }
	if await.Poll(pause, await.Check(isRecorded)) != nil {
		e.fail(Unhealthy, second, "the quorum is lost, although %s was replaced", first)
	}
}

// replaceAllMachines adds a node for each old one, and drains the old ones. It stops them
// together when the cluster is healthy, so the new nodes must serve before any is removed.
func replaceAllMachines(e *episode) {
	old := slices.Clone(e.members)
	for range old {
		joinNode(e)
	}
	e.demandHealth()
	for _, id := range old {
		e.now("drain "+e.name(id), func() {
			e.insist("", func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Drain(ctx, id) })
		})
	}
	e.now("wait for the drains", func() {
		e.cluster.WaitFor("the old nodes to be empty", func(m *clusterkit.Map) bool { return holdNoCopies(m, old) })
		e.demandHealth()
	})
	// After a power failure, the clients without keepalives would never notice the end of these nodes.
	e.strike("kill", old...)
	for _, id := range old {
		e.afterService("remove "+id, func() {
			e.insist(id, e.checkedRemoval(id, (*clusterkit.ClusterKit).Remove))
			e.retire(id)
		})
	}
}

// holdNoCopies reports whether no partition has a copy on one of the nodes.
func holdNoCopies(m *clusterkit.Map, ids []string) bool {
	for i := range m.Partitions {
		for _, id := range ids {
			if _, holds := m.Partitions[i].MemberOf(id); holds {
				return false
			}
		}
	}
	return true
}

// replaceLostMachine loses a machine for good. An operator removes its node, and adds another.
func replaceLostMachine(e *episode) {
	id := e.takeDisk()
	e.strike("powercut", id)
	e.later("remove "+id+", and add a node", func() {
		e.insist(id, e.checkedRemoval(id, (*clusterkit.ClusterKit).Remove))
		e.retire(id)
		// The new node gets the ID that was retired last. Only a machine at that address resets the
		// connections of clients without keepalives.
		slices.Reverse(e.retired)
		e.story.tell("%s joins", e.join())
	})
}

// shrinkToOne lets one node after the other leave, until the last one must serve alone.
func shrinkToOne(e *episode) {
	for len(e.members) > 1 {
		id := e.take()
		e.mute(id)
		e.now(e.name(id)+" leaves, and is switched off", func() {
			ctx, cancel := context.WithTimeout(e.t.Context(), healthyWithin)
			defer cancel()
			if err := e.cluster.Node(id).Decommission(ctx, id); err != nil {
				e.fail(Unhealthy, id, "it cannot leave: %v", err)
			}
			e.retire(id)
		})
	}
	for range minNodes - 1 {
		e.afterService("add a node", func() { e.story.tell("%s joins", e.join()) })
	}
}
