package degraded

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// partitionOf returns a partition on the nodes a, b, c and so on. Each letter of states describes one:
// healthy, slow, unreliable, full, dead, or about to terminate. Capitals are in sync.
func partitionOf(states string, minInSync int) (*topology.Map, *topology.Partition, Set) {
	reasons := map[rune]Reason{'s': SlowAcks, 'u': RepeatedFailures, 'f': LowSpace}
	m := &topology.Map{Config: topology.Config{MinInSync: minInSync}, Partitions: make([]topology.Partition, 1)}
	p, set := &m.Partitions[0], Set{}
	for i, state := range strings.ToLower(states) {
		id := string(rune('a' + i))
		m.Nodes = append(m.Nodes, topology.Node{ID: id, Alive: state != 'd', Stopping: state == 't'})
		p.Desired = append(p.Desired, id)
		p.Members = append(p.Members, topology.Member{Node: id})
		if rune(states[i]) != state {
			p.InSync = append(p.InSync, topology.Member{Node: id})
		}
		if reason := reasons[state]; reason != "" {
			set[id] = Verdict{Node: id, Finding: Finding{Reason: reason}}
		}
	}
	return m, p, set
}

func TestPolicy(t *testing.T) {
	for _, tt := range []struct {
		states                  string
		minInSync               int
		spared, mayLead, absent string
	}{
		{"HHH", 2, "", "abc", ""},
		{"HHS", 2, "c", "ab", ""},
		{"HHs", 2, "c", "ab", "c"},
		{"HHS", 3, "", "ab", ""},
		{"HSS", 2, "", "a", ""},
		{"HSS", 1, "", "a", ""},
		{"HS", 1, "b", "a", ""},
		{"HUF", 1, "bc", "a", "b"},
		{"HSF", 2, "c", "a", ""},
		{"HsU", 2, "c", "a", "bc"},
		{"SSF", 2, "c", "ab", ""},
		{"FFf", 2, "", "abc", ""},
		{"HDs", 2, "", "ab", "c"},
		{"HTs", 2, "", "ab", "c"},
		{"HhS", 2, "", "ab", ""},
		{"DhS", 1, "", "abc", ""},
	} {
		m, p, set := partitionOf(tt.states, tt.minInSync)
		var mayLead string
		for _, n := range m.Nodes {
			if set.MayLead(m, p, n.ID) {
				mayLead += n.ID
			}
		}
		spared, absent := strings.Join(set.Spared(m, p), ""), strings.Join(set.Absent(m), "")
		if spared != tt.spared || mayLead != tt.mayLead || absent != tt.absent {
			t.Errorf("%+v: spared %q, may lead %q, absent %q", tt, spared, mayLead, absent)
		}
	}
}

// The replica on a is leaving, and the planned primary b is degraded.
func TestADegradedNodeHoldsUpNoDrain(t *testing.T) {
	for states, spared := range map[string]string{"HsHH": "", "HSHH": "", "HsHh": "b"} {
		m, p, set := partitionOf(states, 2)
		m.Nodes[0].Draining = true
		p.Primary, p.Desired = "a", p.Desired[1:]
		if got := strings.Join(set.Avoided(m, p), ""); got != spared || set.PlannedPrimary(m, p) != "c" {
			t.Errorf("%s: %q is avoided, and %s should lead", states, got, set.PlannedPrimary(m, p))
		}
	}
}

// In every partition of four replicas, MinInSync replicas remain, and a running one may lead.
func TestNoPartitionStops(t *testing.T) {
	const letters = "HSUFDThsuf"
	for n := range 10000 {
		states := string([]byte{letters[n%10], letters[n/10%10], letters[n/100%10], letters[n/1000]})
		for minInSync := 1; minInSync <= 4; minInSync++ {
			m, p, set := partitionOf(states, minInSync)
			usable := len(states) - strings.Count(states, "D") - strings.Count(states, "T") - strings.Count(states, "h")
			if spared := set.Spared(m, p); len(spared) > 0 && usable-len(spared) < minInSync {
				t.Fatalf("%s with MinInSync %d spares %v", states, minInSync, spared)
			}
			hasLeader := !strings.ContainsAny(states, "HSUF")
			for _, c := range p.InSync {
				hasLeader = hasLeader || Stays(m, c) && set.MayLead(m, p, c.Node)
			}
			if !hasLeader {
				t.Fatalf("no replica of %s may lead", states)
			}
		}
	}
}
