package state_test

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// withDelay restarts a node with a re-replication delay.
func withDelay(t *testing.T, m *topology.Map, id string, delay time.Duration) *topology.Map {
	t.Helper()
	restart := statetest.Register(id, m.Node(id).Store, 2)
	restart.Node.ReReplicationDelay = delay
	return statetest.Apply(t, m, restart)
}

func TestTheLongestReReplicationDelayApplies(t *testing.T) {
	for name, patient := range map[string]string{"of the dead node": "n3", "of a follower": "n2"} {
		t.Run(name, func(t *testing.T) {
			m := statetest.Lose(withDelay(t, statetest.ThreeNodes(t), patient, time.Hour), t, "n3")
			var absences state.Absences
			for _, step := range []struct {
				at   time.Duration
				want []string
			}{{0, []string{"n3"}}, {time.Hour - 1, []string{"n3"}}, {time.Hour, nil}} {
				if got := absences.Observe(m, nil, step.at, time.Minute).Awaited; !slices.Equal(got, step.want) {
					t.Errorf("after %v, the leader awaits %v, want %v", step.at, got, step.want)
				}
			}
		})
	}
}

func TestTheDelayOfANodeThatIsGoneNoLongerApplies(t *testing.T) {
	m := statetest.Lose(withDelay(t, statetest.ThreeNodes(t), "n3", time.Hour), t, "n3")
	var absences state.Absences
	absences.Observe(m, nil, 0, time.Minute)
	m = statetest.Lose(m, t, "n2")
	absences.Observe(m, nil, time.Hour, time.Minute)
	if got := absences.Observe(m, nil, time.Hour+time.Minute, time.Minute).Awaited; got != nil {
		t.Errorf("the leader still awaits %v", got)
	}
}

// Nodes of release 0.5.0 would drop the fields, and so compute another map.
func TestAnOlderClusterRecordsNoPlannedAbsences(t *testing.T) {
	for _, version := range []int{protocol.PlannedAbsences - 1, protocol.PlannedAbsences} {
		m := statetest.ThreeNodes(t)
		m.Protocol = version
		m = withDelay(t, m, "n3", time.Hour)
		m = statetest.Apply(t, m, state.EndSession{Sessions: []state.Session{{Node: "n3", Incarnation: 2}}})
		n, want := m.Node("n3"), version == protocol.PlannedAbsences
		if n.Stopped != want || (n.ReReplicationDelay != 0) != want {
			t.Errorf("protocol %d: Stopped is %t, and ReReplicationDelay is %v", version, n.Stopped, n.ReReplicationDelay)
		}
	}
}
