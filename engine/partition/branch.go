package partition

import (
	"fmt"
	"slices"
)

// A survey that ends without some replicas cannot prove that the primary has every acknowledged write:
// the replicas that responded may all have lost the same ones. So the primary has the control plane record
// where its log ends, before it appends anything. A replica that returns with later entries can then tell
// that the partition has continued without them, even if the primary's log no longer reaches back that far.

// Branch describes the log from which a primary continues after such a survey.
type Branch struct {
	// Last is the end of that log.
	Last Position
	// Compared are the members whose logs end there or earlier, including the primary.
	Compared []Member
	// Unconfirmed is true if neither a second in-sync member nor a clean shutdown vouches for the log.
	Unconfirmed bool
}

// ContradictionError is the [Output.Fatal] of a replica with committed entries that its primary lacks.
type ContradictionError struct {
	// Common is the last position in both logs. Own and Primary are the entries that follow it.
	Common, Own, Primary Position
}

func (e *ContradictionError) Error() string {
	return fmt.Sprintf("the primary replaces the committed entry %v by %v", e.Own, e.Primary)
}

// needsBranch reports whether a branch must be recorded before the epoch opens. The first epoch has no
// earlier writes.
func (r *Replica) needsBranch() bool {
	if r.view.BranchEpoch == r.epoch || r.epoch == 1 {
		return false
	}
	// A proposal in flight may still take effect, so it counts even if all members have responded since.
	if r.proposal != nil {
		return true
	}
	// Any node can have a replica, because the control plane may have forgotten a migration.
	return len(r.compared(r.view.InSync)) < max(len(r.view.InSync), r.view.Nodes)
}

// proposeBranch asks the control plane to record the branch, and to remove the members that were not
// compared from the in-sync set. It first waits for the learners that can respond.
func (r *Replica) proposeBranch() {
	awaited := func(p *progress) bool { return !p.surveyed && !r.silent(p) }
	if r.proposal != nil || slices.ContainsFunc(r.peers, awaited) {
		return
	}
	inSync := r.compared(r.view.InSync)
	branch := &Branch{
		Last:        r.log.lastPosition(),
		Compared:    r.compared(r.view.Members),
		Unconfirmed: len(inSync) == 1 && !r.trustsDisk(),
	}
	r.proposal = &InSyncChange{Epoch: r.epoch, Version: r.view.Version, InSync: inSync, Branch: branch}
	r.propose(*r.proposal)
}

// compared returns those members whose logs are known to end no later than this one.
func (r *Replica) compared(members []Member) (compared []Member) {
	last := r.log.lastPosition()
	for _, m := range members {
		if p := r.peer(m); p == nil || p.surveyed && !last.Before(p.end) {
			compared = append(compared, m)
		}
	}
	return compared
}

// Suspend makes the replica reject all messages until the next call of [Replica.Configure], so that its
// log stays as it is.
func (r *Replica) Suspend() {
	r.stepDown()
	r.view = View{}
	r.self = Member{}
	r.leaderCommit = 0
}
