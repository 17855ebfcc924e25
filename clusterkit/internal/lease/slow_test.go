package lease

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Each entry takes longer than a lease, so the leader is paused before each of its checks.
func TestDeadSessionEndsAlthoughEveryEntryIsSlow(t *testing.T) {
	m := &topology.Map{
		Config: topology.Config{LeaseDuration: time.Second},
		Nodes:  []topology.Node{{ID: "dead", Incarnation: 1, Alive: true}, {ID: "up", Incarnation: 1, Alive: true}},
	}
	table := NewTable(1, m, 0, false)
	renewal := []RenewRequest{{Session: state.Session{Node: "up", Incarnation: 1}}}
	for entry := 1; entry <= 20; entry++ {
		now := time.Duration(entry) * 1200 * time.Millisecond
		if entry%maxPauses == 0 {
			table.Renewed(renewal, nil, m, now)
		}
		var want []state.Session
		if entry > maxPauses {
			want = []state.Session{{Node: "dead", Incarnation: 1}}
		}
		if ending, _ := table.Ending(m, now); !slices.Equal(ending.Sessions, want) {
			t.Fatalf("after entry %d, the sessions %v end, want %v", entry, ending.Sessions, want)
		}
	}
}
