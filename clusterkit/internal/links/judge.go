package links

import "time"

// Interval is the time between two decisions of a node.
const Interval = 250 * time.Millisecond

const (
	// outAfter and asideAfter are how long [Decide] must ask for a role before the node takes it.
	// That covers the time in which the reports about one event arrive.
	outAfter   = 1500 * time.Millisecond
	asideAfter = 3 * time.Second

	// outMemory is how much longer the evidence against a node takes to fade than to build up. So a
	// link that keeps failing for a few seconds adds up.
	outMemory = 16

	// minProbation is how long a node keeps a role after its cause has ended. Each relapse within
	// maxProbation doubles that time, up to maxProbation.
	minProbation = 5 * time.Second
	maxProbation = 5 * time.Minute
)

// judge turns the roles that [Decide] asks of this node into roles that do not flap. It has no
// clock, so a pause of the process is no evidence. The zero value is ready for use.
type judge struct {
	out, avoided, follows latch
	// reReplicationDelay is how long the cluster keeps the replicas of a node that is out.
	reReplicationDelay time.Duration
}

// observe advances the judge by one [Interval], and returns the role to take. spare is called for
// a node that is only out on probation, which ends as soon as the cluster needs the node.
func (j *judge) observe(wanted Role, lease time.Duration, spare func() bool) Role {
	j.out.observe(wanted.Out, max(outAfter, lease), Interval/outMemory)
	j.avoided.observe(wanted.Avoided && !wanted.Out, asideAfter, asideAfter)
	j.follows.observe(wanted.Follows && !wanted.Out, asideAfter, asideAfter)
	if j.out.set && !wanted.Out && (j.mustSaveReplicas() || !spare()) {
		j.out.release()
	}
	return Role{Out: j.out.set, Avoided: j.out.set || j.avoided.set, Follows: j.out.set || j.follows.set}
}

// mustSaveReplicas reports whether a long probation must end, because the cluster would soon
// rebuild the node's replicas elsewhere. The links must still have worked for minProbation.
func (j *judge) mustSaveReplicas() bool {
	atRisk := j.out.age >= j.reReplicationDelay/2 && j.out.age < j.reReplicationDelay
	return atRisk && j.out.recovered >= minProbation
}

// restartProbation keeps a node out for the whole probation from now on.
func (j *judge) restartProbation() { j.out.recovered = 0 }

// latch is set after a condition has held for some time, and released after a probation.
type latch struct {
	set bool
	// age is how long the latch has been set.
	age time.Duration
	// evidence is how long the condition has held while the latch was not set.
	evidence time.Duration
	// recovered is how long it has not held since then, without interruption.
	recovered time.Duration
	// released is the time since the last release.
	released  time.Duration
	probation time.Duration
}

// observe advances the latch by one [Interval]. Without the condition, the evidence falls by fade.
func (l *latch) observe(condition bool, setAfter, fade time.Duration) {
	if l.set {
		l.age += Interval
	}
	switch {
	case l.set && condition:
		l.recovered = 0
	case l.set:
		l.recovered += Interval
		if l.recovered >= l.probation {
			l.release()
		}
	case condition:
		l.evidence += Interval
		if l.evidence >= setAfter {
			l.engage()
		}
	default:
		l.evidence = max(0, l.evidence-fade)
		l.released += Interval
	}
}

func (l *latch) engage() {
	if l.released >= maxProbation {
		l.probation = 0
	}
	*l = latch{set: true, probation: min(max(2*l.probation, minProbation), maxProbation)}
}

func (l *latch) release() { *l = latch{probation: l.probation} }
