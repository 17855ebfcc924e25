package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestClientsGetEndpointsThatTheyCanReach(t *testing.T) {
	for _, tc := range []struct {
		name string
		// nodes are the published addresses. A node with - before its address is down.
		nodes   string
		arrival Arrival
		want    string
	}{
		{"IPv6", "[fd00::1]:1 [::ffff:10.0.0.2]:1", Arrival{Local: "fd00::1"}, "fd00::1:1 10.0.0.2:1 moved"},
		{"published ports", "a:1 b:2", Arrival{Gateway: true, Name: "host"}, "host:1 host:2 moved"},
		{"published ports of an unknown host", "a:1 b:2", Arrival{Gateway: true}, ":1 :2 forwarded"},
		{"go-redis and an unknown host", "a:1 b:2", Arrival{Gateway: true, GoRedis: true}, "127.0.0.1:1 127.0.0.1:2 forwarded"},
		{"published ports or own addresses", "10.0.0.1:1 10.0.0.2:2", Arrival{Gateway: true, Local: "10.0.0.1"}, ":1 forwarded"},
		{"a gateway that knows the names", "a:1 b:2", Arrival{Gateway: true, Name: "a"}, "a:1 b:2 moved"},
		{"a gateway that only routes", "a:1 b:1", Arrival{Gateway: true, Name: "host"}, "a:1 b:1 moved"},
		{"loopback, from another machine", "127.0.0.1:1 localhost:2", Arrival{Local: "10.0.0.1"}, "10.0.0.1:1 10.0.0.1:2 moved"},
		{"loopback, from this machine", "127.0.0.1:1 localhost:2", Arrival{}, "127.0.0.1:1 localhost:2 moved"},
		{"load balancer", "lb:1 -lb:1 lb:1", Arrival{}, "lb:1 forwarded"},
		{"load balancer of some nodes", "lb:1 lb:1 c:1", Arrival{}, "lb:1 lb:1 c:1 forwarded"},
		{"address of a replaced node", "a:1 -a:1 c:1", Arrival{}, "a:1 a:1 c:1 moved"},
	} {
		m := &clusterkit.Map{ClusterUUID: "cluster"}
		for i, addr := range strings.Fields(tc.nodes) {
			addr, down := strings.CutPrefix(addr, "-")
			m.Nodes = append(m.Nodes, clusterkit.Node{ID: fmt.Sprint(i), Alive: !down, Services: map[string]string{ClusterService: addr}})
		}
		v, got := viewOf(m, "0", tc.arrival, primaryInMap), ""
		for line := range strings.Lines(v.nodeLines()) {
			got += strings.TrimSuffix(strings.Fields(line)[1], "@0") + " "
		}
		if got += map[bool]string{false: "moved", true: "forwarded"}[v.Forwards]; got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}
