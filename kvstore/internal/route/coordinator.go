package route

import (
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// startGroup starts the coordinator of a group that the waitlist has formed. The coordinator has a task
// of its own, because it works for many callers, and goes on after they have their responses.
func (rt *Router) startGroup(group *txn.Group) {
	group.Trace.Start(group.Submissions[0].Detail)
	rt.coordinators.Go(func(t *task.Task) {
		t.Trace = &group.Trace.Request
		if releaseSlot := group.Submissions[0].ReleaseSlot; releaseSlot != nil {
			defer releaseSlot()
		}
		defer rt.Recover(group.Fail)
		if err := rt.coordinateGroup(t, group); err != nil {
			group.Fail(err)
		}
	})
}

// coordinateGroup executes a group. It returns an error only if the group cannot begin.
func (rt *Router) coordinateGroup(t *task.Task, group *txn.Group) error {
	local := rt.engine.Replica(group.Home)
	if local == nil || rt.running.Err() != nil {
		return engine.ErrNotServing
	}
	coordinator := replica.Of(local)
	table, err := coordinator.Transactions(t)
	if err != nil {
		return err
	}
	requests := group.Requests()
	if err := coordinator.Admit(requests.Needs); err != nil {
		return err
	}
	if requests.Large || len(requests.Keys) > txn.MaxGroupKeys {
		t.Leave()
		defer t.Return()
	}

	sender := rt.newSender(nil, coordinator, group.Deadline())
	claim := rt.Quota().NewClaim()
	defer claim.Release()
	sender.uncancelled.Memory = &claim
	sender.uncancelled.Task = t
	sender.caller = &sender.uncancelled
	sender.limitPages(requests)
	if !group.Patient() {
		sender.limitPatience()
	}
	table.Coordinate(sender, group)
	sender.close()
	return nil
}
