package links

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
)

// Node c has just resumed after a pause, and the last report of b still calls it unreachable.
// If b now fails, it can never correct that report.
func TestOnlyARepeatedReportTakesANodeOut(t *testing.T) {
	complaint := Report{Server: "b", Unreachable: []string{"c"}}
	fromA := message{Report: Report{Server: "a"}}
	for name, test := range map[string]struct {
		repeated []message
		wantOut  bool
	}{
		"b fails":              {[]message{fromA}, false},
		"b repeats its report": {[]message{fromA, {Report: complaint}}, true},
		"a relays the report":  {[]message{{Report: fromA.Report, Relayed: []Report{complaint}}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			all := []string{"a", "b", "c"}
			cluster := Cluster{Servers: all, Voters: all, Leader: "b", Joined: true}
			now := time.Now()
			m := NewMonitor(Node{Server: "c", Degraded: degraded.NewMonitor("c")})
			m.joinedAt = now.Add(-time.Minute)
			m.links = map[string]*link{"a": {server: "a"}, "b": {server: "b"}}
			m.record(message{Report: complaint}, now)

			for range outAfter / Interval {
				now = now.Add(Interval)
				for _, received := range test.repeated {
					m.record(received, now)
				}
				state := m.observe(cluster, now)
				m.decide(state, cluster, now)
				m.state.Store(state)
			}
			if out := m.State().Role().Out; out != test.wantOut {
				t.Errorf("out is %v, want %v", out, test.wantOut)
			}
		})
	}
}

// If no node reaches a primary, all would otherwise fail their readiness checks together.
func TestOnlyAVoterProvesThatAServerOfALargeClusterIsInReach(t *testing.T) {
	own := Report{Server: "self", Unreachable: []string{"closed"}}
	for want, voter := range []Report{{Server: "voter", Unreachable: own.Unreachable}, {Server: "voter"}} {
		reports := map[string]Report{"self": own, "voter": voter, "far": {Server: "far"}, "closed": {Server: "closed"}}
		s := State{own: own, findings: &own, longCuts: own.Unreachable, view: View{Reports: reports, Voters: []string{"voter"}}}
		if got := s.OutOfReach(); len(got) != want {
			t.Errorf("with %+v, these are out of reach: %v", voter, got)
		}
	}
}
