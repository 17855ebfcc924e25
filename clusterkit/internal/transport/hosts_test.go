package transport

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestNamesOfWebsites(t *testing.T) {
	nodes := []topology.Node{{IP: "kv1.example.com:8080"}}
	for host, want := range map[string]bool{
		"127.0.0.1:8080": false, "[::1]:8080": false, "::1": false, "localhost": false, "LOCALHOST:80": false,
		"node-1:8080": false, "kv-0.kv.default.svc:8080": false, "kv-0.kv.default.svc.cluster.local": false,
		"KV1.example.com:8080": false, "kv2.example.com:8080": true, "attacker.com": true, "127.0.0.1.attacker.com:8080": true,
	} {
		if got := mayBeWebsite(host, nodes); got != want {
			t.Errorf("%s: %v, want %v", host, got, want)
		}
	}
}
