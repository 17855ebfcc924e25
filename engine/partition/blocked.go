package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// blockedAfter is how long writes must be blocked before Blocked reports it. A
// planned change of the primary takes less, and clients wait for it.
const blockedAfter = time.Second

// Blocked returns the reason why the partition accepts no writes, or "" if it
// accepts them. The caller asks the replica that the map names as primary. A primary
// that accepts writes but cannot commit them is blocked too.
func (r *Replica) Blocked() string {
	if r.now-r.writable < blockedAfter {
		return ""
	}
	return r.Obstacle()
}

// Obstacle returns the reason why writes are blocked at this moment, or "".
func (r *Replica) Obstacle() string {
	switch r.role {
	case Follower:
		return "the new primary does not know its role yet"
	case Activating:
		return "the new primary is starting"
	case Surveying:
		return r.surveyObstacle()
	case Relinquished:
		return "the primary role is being transferred to " + r.handover.to.Node
	}
	if !r.enoughInSync() {
		return fmt.Sprintf("writes need %d in-sync replicas, %d left", r.view.MinInSync, len(r.view.InSync))
	}
	if silent := r.names(r.silent); silent != "" {
		if left := len(r.answering()); left < r.view.MinInSync {
			return fmt.Sprintf("writes need %d in-sync replicas, %d left: the primary is receiving no acknowledgments from %s", r.view.MinInSync, left, silent)
		}
		return "the primary is receiving no acknowledgments from " + silent + ", and is waiting for the control plane to change the in-sync set"
	}
	lags := func(p *progress) bool { return p.match < r.log.last }
	switch {
	case r.role == Recovering:
		return "the new primary is bringing its followers up to date"
	case r.handover.draining:
		return "the primary role is being transferred to " + r.handover.to.Node
	case len(r.view.Departing) > 0 && (r.stalled() || r.commitsLate()):
		return "writes are blocked until " + r.view.Departing[0].Node + " has learned that its replica is no longer in sync"
	case r.commitsLate():
		if waitsFor := r.names(lags); waitsFor != "" {
			return "writes are waiting for " + waitsFor
		}
		return "writes are waiting for the primary's disk"
	}
	return ""
}

// PossibleSuccessors returns the nodes that may have replaced this primary without its knowledge:
// the in-sync members that do not answer it. If it has stopped leading, it returns all other ones.
func (r *Replica) PossibleSuccessors() (nodes []string) {
	leads := r.role != Follower && r.role != Relinquished
	for _, m := range r.view.InSync {
		p := r.peer(m)
		if m != r.self && (!leads || p != nil && r.silent(p)) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// surveyObstacle says why a survey has not ended.
func (r *Replica) surveyObstacle() string {
	if missing := r.names(func(p *progress) bool { return !p.surveyed }); missing != "" {
		return "the new primary is waiting for the logs of " + missing
	}
	return "the new primary is waiting for " + r.names(r.silent) + ", which may have newer log entries"
}

// commitsLate reports whether an entry has waited unusually long for its commit.
func (r *Replica) commitsLate() bool { return r.now-r.settled > 2*r.cfg.SilentAfter }

// names lists the nodes that match the filter, among those that must acknowledge a
// write.
func (r *Replica) names(which func(*progress) bool) string {
	var nodes []string
	r.ackSet(func(m Member) {
		if p := r.peer(m); p != nil && which(p) && !slices.Contains(nodes, m.Node) {
			nodes = append(nodes, m.Node)
		}
	})
	return strings.Join(nodes, " and ")
}
