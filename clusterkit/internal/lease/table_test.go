package lease

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// n3 never renews its session with a new leader.
func TestANodeThatRunsGetsTimeToConnectToANewLeader(t *testing.T) {
	m := statetest.ThreeNodes(t)
	others := []RenewRequest{{Session: state.Session{Node: "n1", Incarnation: 1}}, {Session: state.Session{Node: "n2", Incarnation: 1}}}
	endOf := func(answersPings bool) (now time.Duration) {
		table := NewTable(statetest.Term, m, 0, false)
		for ; now < time.Minute; now += 10 * time.Millisecond {
			table.Renewed(others, nil, m, now)
			table.SpareUnheard(now, func(state.Session) bool { return answersPings })
			if _, due := table.Ending(m, now); due {
				break
			}
		}
		return now
	}
	if dead := endOf(false); dead > 1100*time.Millisecond {
		t.Errorf("the session of a dead node ends after %v", dead)
	}
	if running := endOf(true); running < maxConnecting || running > maxConnecting+time.Second {
		t.Errorf("the session of a running node ends after %v", running)
	}
}

func TestARenewalCountsBeforeTheNodeHasAppliedAnEntry(t *testing.T) {
	m := statetest.ThreeNodes(t)
	manager := Manager{table: NewTable(statetest.Term, m, 0, false)}
	session := state.Session{Node: "n1", Incarnation: 1}
	if manager.HasRenewed(session) {
		t.Error("an inherited session counts as renewed")
	}
	manager.table.Renewed([]RenewRequest{{Session: session}}, nil, m, 0)
	if !manager.HasRenewed(session) {
		t.Error("the renewal does not count")
	}
}
