package links

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
)

// Interval is the time between two decisions of a node.
const Interval = degraded.Interval

const (
	// outAfter and asideAfter are how long [Decide] must ask for a role before the node takes it.
	// That covers the time in which the reports about one event arrive.
	outAfter   = 1500 * time.Millisecond
	asideAfter = 3 * time.Second

	// outMemory is how much longer the evidence against a node takes to fade than to build up. So a
	// link that keeps failing for a few seconds adds up.
	outMemory = 16
)

// judge turns the roles that [Decide] asks of this node into roles that do not flap. It has no
// clock, so a pause of the process is no evidence. The zero value is ready for use.
type judge struct {
	out, follows latch
	// slowFor is how long Decide has asked for the node to be avoided because of slow links.
	slowFor time.Duration
	// reReplicationDelay is how long the cluster keeps the replicas of a node that is out.
	reReplicationDelay time.Duration
}

// observe advances the judge by one [Interval], and returns the role that broken links demand. spare
// is called for a node that is only out on probation, which ends as soon as the cluster needs the node.
func (j *judge) observe(wanted Role, lease time.Duration, spare func() bool) Role {
	j.out.observe(wanted.Out, max(outAfter, lease), Interval/outMemory)
	j.follows.observe(wanted.Follows && !wanted.Avoided, asideAfter, asideAfter)
	if j.out.Active() && !wanted.Out && (j.mustSaveReplicas() || !spare()) {
		j.out.End()
	}
	out := j.out.Active()
	return Role{Out: out, Avoided: out, Follows: out || j.follows.Active()}
}

// findSlowLinks is the detector of [degraded.SlowNetwork]. before is the role that the node has had so
// far. If it is still avoided, any bad link counts at once.
func (j *judge) findSlowLinks(wanted, before Role) degraded.Finding {
	if !wanted.Avoided || wanted.Out {
		j.slowFor = 0
		return degraded.Finding{}
	}
	j.slowFor += Interval
	isRelapse := before.Avoided && !before.Out
	if j.slowFor < asideAfter && !isRelapse {
		return degraded.Finding{}
	}
	return degraded.Finding{Reason: degraded.SlowNetwork, Detail: "its links are much worse than those between the other nodes"}
}

// mustSaveReplicas reports whether a long probation must end, because the cluster would soon
// rebuild the node's replicas elsewhere. The links must still have worked for the shortest probation.
func (j *judge) mustSaveReplicas() bool {
	atRisk := j.out.age >= j.reReplicationDelay/2 && j.out.age < j.reReplicationDelay
	return atRisk && j.out.HealthyFor() >= degraded.MinProbation
}

// restartProbation keeps a node that is out so for the whole probation from now on.
func (j *judge) restartProbation() {
	if j.out.Active() {
		j.out.Fail()
	}
}

// latch is a probation that begins after a condition has held for some time.
type latch struct {
	degraded.Probation
	// age is how long the probation has been active.
	age time.Duration
	// evidence is how long the condition has held before that.
	evidence time.Duration
}

// observe advances the latch by one [Interval]. Without the condition, the evidence falls by fade.
func (l *latch) observe(condition bool, setAfter, fade time.Duration) {
	l.age += Interval
	switch {
	case !condition:
		l.evidence = max(0, l.evidence-fade)
		l.Pass()
	case l.Active():
		l.Fail()
	case l.evidence+Interval >= setAfter:
		l.age = 0
		l.evidence = 0
		l.Fail()
	default:
		l.evidence += Interval
	}
}
