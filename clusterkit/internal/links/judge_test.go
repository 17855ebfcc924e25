package links

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
)

// until returns how long the judge takes to make a node go out, or to let it return.
func (j *judge) until(out bool) (took time.Duration) {
	for j.out.Active() != out {
		j.observe(Role{Out: out}, time.Second, func() bool { return true })
		took += Interval
	}
	return took
}

func TestProbationDoublesWithEachRelapse(t *testing.T) {
	var j judge
	for _, want := range []time.Duration{5, 10, 20, 40, 80, 160, 300, 300} {
		if took := j.until(true); took != outAfter {
			t.Fatalf("the node goes out after %v", took)
		}
		if took := j.until(false); took != want*time.Second {
			t.Fatalf("the node returns after %v, want %d s", took, want)
		}
	}
	for range degraded.MaxProbation / Interval {
		j.observe(Role{}, time.Second, nil)
	}
	if j.until(true); j.until(false) != degraded.MinProbation {
		t.Error("a long quiet time has not reset the probation")
	}
}

func TestProbationEndsBeforeTheNodeLosesItsReplicas(t *testing.T) {
	j := judge{reReplicationDelay: time.Minute}
	for _, want := range []time.Duration{5, 10, 20, 30, 30} {
		j.until(true)
		if took := j.until(false); took != want*time.Second {
			t.Fatalf("the node returns after %v, want %d s", took, want)
		}
	}
}

func TestAShortTroubleChangesNoRole(t *testing.T) {
	var j judge
	for i := range 1000 {
		trouble := i%90 < 5
		if role := j.observe(Role{Out: trouble, Avoided: trouble, Follows: trouble}, time.Second, nil); role != (Role{}) {
			t.Fatalf("step %d: %+v", i, role)
		}
		if finding := j.findSlowLinks(Role{Avoided: trouble}, Role{}); finding.Reason != "" {
			t.Fatalf("step %d: %+v", i, finding)
		}
	}
}

func TestANodeThatIsNeededHasNoProbation(t *testing.T) {
	var j judge
	j.until(true)
	if role := j.observe(Role{}, time.Second, func() bool { return false }); role != (Role{}) {
		t.Errorf("the role is %+v", role)
	}
}
