package state

import (
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Endangered reports whether all in-sync replicas of a partition are on stopping nodes, which may have
// them only in memory.
func Endangered(m *topology.Map, p *topology.Partition) bool { return endangered(m, p.InSync) }

func endangered(m *topology.Map, inSync []topology.Member) bool {
	return slices.ContainsFunc(inSync, m.Present) && !anyStays(m, inSync)
}

// IsLastToStay reports whether a member alone keeps its partition from being endangered. It must remain
// in sync even if it fails, because the stopping nodes may already have decided to rely on it.
func IsLastToStay(m *topology.Map, p *topology.Partition, member topology.Member) bool {
	return m.Protocol >= protocol.Evacuations && !Endangered(m, p) && endangered(m, withoutMember(p.InSync, member))
}

// anyStays reports whether one of the members is up, and is not about to lose its data.
func anyStays(m *topology.Map, members []topology.Member) bool {
	return slices.ContainsFunc(members, func(c topology.Member) bool {
		if !m.Present(c) {
			return false
		}
		n := m.Node(c.Node)
		return !n.Stopping || !IsVolatile(c) && !n.Evacuating
	})
}

// evacuationPatience is how long an endangered partition relies on nodes that complete no copy.
const evacuationPatience = 2 * time.Second

// Evacuations gives each endangered partition a learner on a node that stays. That is a planned node
// if possible. Otherwise the plan does not change, so the partition moves back after the restart.
//
// The map does not show that the storage of a learner is broken. So a partition does not rely on the
// learners that it had before, which may have been evicted. And if the nodes of its learners complete
// no copy for a while, it gets one more. The wait then doubles, because the partition may just be large.
//
// The zero value is ready for use.
type Evacuations struct {
	// attempts has the endangered partitions, by index.
	attempts map[int]evacuationAttempt
}

// evacuationAttempt is the wait of one partition for its learners.
type evacuationAttempt struct {
	since, patience time.Duration
	// completed counts the in-sync replicas on the nodes of the learners, at the time since.
	completed int
	// members counts the replicas of the partition at that time.
	members int
}

// Steps records the progress in the map, and returns the steps that add learners now.
func (e *Evacuations) Steps(m *topology.Map, now time.Duration) (steps []Step) {
	previous := e.attempts
	e.attempts = nil
	if !slices.ContainsFunc(m.Nodes, func(n topology.Node) bool { return n.Stopping }) {
		return nil
	}
	e.attempts = make(map[int]evacuationAttempt)
	hosts := newHosts(m)
	hosts.maxLearners = math.MaxInt // the stopping node waits only for seconds
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if !Endangered(m, p) {
			continue
		}
		attempt := previous[i].next(len(p.Members), completedCopies(hosts, p), now)
		e.attempts[i] = attempt
		if anyStays(m, p.Members) && !attempt.isOverdue(now) {
			continue
		}
		if host := evacuationHost(hosts, p, runningNodes(m, p)); host != nil {
			steps = append(steps, Step{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, Learner: host.ID})
		}
	}
	return steps
}

func (a evacuationAttempt) isOverdue(now time.Duration) bool { return now-a.since >= a.patience }

// next returns the attempt after another look at the map. The first one is overdue at once. An attempt
// stays overdue until the map shows another learner, because Raft ignores a step that is stale.
func (a evacuationAttempt) next(members, completed int, now time.Duration) evacuationAttempt {
	patience := a.patience
	switch {
	case a.members == 0: // the partition has just become endangered
	case members > a.members && a.isOverdue(now):
		patience = max(2*patience, evacuationPatience)
	case members == a.members && completed <= a.completed:
		return a
	}
	return evacuationAttempt{since: now, patience: patience, completed: completed, members: members}
}

// completedCopies counts the in-sync replicas on the nodes that have a learner of the partition.
func completedCopies(hosts *hosts, p *topology.Partition) (count int) {
	for _, member := range p.Members {
		if !p.IsInSync(member) {
			count += hosts.replicas[member.Node] - hosts.learners[member.Node]
		}
	}
	return count
}

func evacuationHost(hosts *hosts, p *topology.Partition, running []*topology.Node) *topology.Node {
	for _, n := range running {
		if _, isMember := CopyOn(p, n.ID, n.Store); !isMember && !n.Stopping {
			return n
		}
	}
	return hosts.assign(p, running)
}
