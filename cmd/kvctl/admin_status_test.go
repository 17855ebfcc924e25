package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// fakeCluster serves a cluster of three nodes and two partitions.
func fakeCluster(t *testing.T, leader, deadNode, inSync, blocked string) (addr string) {
	alive := func(id string) bool { return id != deadNode }
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cluster" {
			var nodes []map[string]any
			for _, id := range []string{"node-3", "node-1", "node-2"} {
				nodes = append(nodes, map[string]any{"id": id, "raft_id": id + "/1", "ip": "10.0.0.1:8080", "protocol": 1, "alive": alive(id)})
			}
			json.NewEncoder(w).Encode(map[string]any{
				"cluster_name": "shop", "cluster_uuid": "1234", "protocol": 1, "version": 7, "leader": leader, "nodes": nodes,
				"config": map[string]any{"partition_count": 2, "replication_factor": 3, "min_in_sync": 2},
			})
			return
		}
		if r.URL.Path == "/consensus/stats" {
			_, _ = io.WriteString(w, `{"servers":[{"id":"node-1/1","voter":true},{"id":"node-2/1","voter":true},{"id":"node-3/1","voter":true}]}`)
			return
		}
		if r.URL.Path == "/health/detailed" {
			_, _ = io.WriteString(w, `{"holds_lease":true}`)
			return
		}
		if r.URL.Path == kvwire.PathPartitionStates {
			io.WriteString(w, `{"partitions":[{"partition":"partition-0","primary":"node-1"},{"partition":"partition-1","blocked":"`+blocked+`"}]}`)
			return
		}
		io.WriteString(w, `{"version":7,"partitions":[
			{"id":"partition-0","primary":"node-1","members":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}],
			 "in_sync":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}]},
			{"id":"partition-1","primary":"node-2","members":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}],
			 "in_sync":`+inSync+`}]}`)
	})
}

func TestStatus(t *testing.T) {
	const full = `[{"node":"node-2"},{"node":"node-1"},{"node":"node-3"}]`
	for _, tc := range []struct {
		name                   string
		leader, dead, inSync   string
		want                   int
		summary, stderr, table string
		blocked                string
	}{
		{"healthy", "node-1", "", full, session.ExitOK, "2 healthy, 0 under-replicated, 0 unavailable", "", "status.golden", ""},
		{"under-replicated", "node-1", "", `[{"node":"node-2"},{"node":"node-1"}]`, session.ExitUnhealthy, "1 healthy, 1 under-replicated, 0 unavailable", "only 2 in-sync replicas", "", ""},
		{"below min-in-sync", "node-1", "", `[{"node":"node-2"}]`, session.ExitUnhealthy, "1 unavailable", "partition-1", "", ""},
		{"dead node", "node-1", "node-3", full, session.ExitUnhealthy, "2 under-replicated", "node-3", "", ""},
		{"dead primary", "node-1", "node-2", full, session.ExitUnhealthy, "1 unavailable", "node-2", "", ""},
		{"no leader", "", "", full, session.ExitUnhealthy, "2 unknown", "leader", "leaderless.golden", ""},
		{"no leader and a dead node", "", "node-3", full, session.ExitUnhealthy, "this is the last known state", "leader", "", ""},
		{"blocked", "node-1", "", full, session.ExitUnhealthy, "partition-1 accepts no writes: node-3 does not follow", "node-3 does not follow", "", "node-3 does not follow"},
	} {
		runInBubble(t, tc.name, func(t *testing.T) {
			addr := fakeCluster(t, tc.leader, tc.dead, tc.inSync, tc.blocked)
			got := kvctlRun(t, "", "--endpoints", addr, "cluster", "status")
			if waited := kvctlRun(t, "", "--endpoints", addr, "--timeout", "300ms", "cluster", "wait"); waited.code != got.code {
				t.Errorf("cluster wait ends with %+v, cluster status with %+v", waited, got)
			}
			if got.code != tc.want || !strings.Contains(got.stdout, tc.summary) || !strings.Contains(got.stderr, tc.stderr) {
				t.Errorf("want exit code %d, got %+v", tc.want, got)
			}
			if tc.table != "" {
				want, err := os.ReadFile(filepath.Join("testdata", tc.table))
				if err != nil {
					t.Fatal(err)
				}
				if got.stdout != string(want) {
					t.Errorf("got:\n%s\nwant:\n%s", got.stdout, want)
				}
			}
			var parsed struct {
				Warning    string
				Nodes      []struct{ ID string }
				Partitions []struct{ Health string }
			}
			inJSON := kvctlRun(t, "", "--endpoints", addr, "cluster", "status", "--output", "json")
			if err := json.Unmarshal([]byte(inJSON.stdout), &parsed); err != nil || inJSON.code != tc.want {
				t.Fatalf("%v: %+v", err, inJSON)
			}
			if len(parsed.Nodes) != 3 || len(parsed.Partitions) != 2 || parsed.Partitions[0].Health == "" {
				t.Errorf("%+v", parsed)
			}
			led := tc.leader != ""
			if (parsed.Warning == "") != led || (parsed.Partitions[0].Health != "unknown") != led {
				t.Errorf("leader %q: %+v", tc.leader, parsed)
			}
		})
	}
}

func TestStatusBlamesACutLinkAndNotANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 2}})
		o := operatorOf(t, c, "KVCTL_ENDPOINTS="+kvtest.HTTPAddr("node-1"))
		c.Cut("node-2", "node-3")
		c.Eventually("one node to stay out", func() bool { return c.Map().Health().DeadNodes == 1 })
		await.True(t, "the link to be named", func() bool {
			got := o.try(t.Context(), "", "status")
			return got.code == session.ExitUnhealthy && strings.HasSuffix(got.stderr, "the network is cut between node-3 and node-2\n")
		})
	})
}

func TestStatusTellsARebalanceFromTrouble(t *testing.T) {
	const (
		cluster = `200 {"leader":"n1","config":{"replication_factor":2,"min_in_sync":1},"nodes":[{"id":"n1","alive":true},{"id":"n2","alive":true}]}`
		moving  = `"members":[{"node":"n1"},{"node":"n2"}],"in_sync":[{"node":"n1"},{"node":"n2"}],"desired":["n2","n1"]`
		growing = `"members":[{"node":"n1"},{"node":"n2"}],"in_sync":[{"node":"n1"}],"desired":["n1","n2"]`
		lacking = `"members":[{"node":"n1"}],"in_sync":[{"node":"n1"}],"desired":["n1"]`
		stuck   = `"warnings":[{"node":"n2","message":"12 migrations to n2 are stuck. p0: no space"}]`
	)
	for _, tc := range []struct {
		partition, states, args string
		code                    int
		want                    string
	}{
		{moving, "", "status", session.ExitOK, "Rebalancing: 1 of 1 partitions still have to move"},
		{moving, stuck, "status", session.ExitOK, "12 migrations to n2 are stuck. p0: no space"},
		{moving, "", "cluster wait --for balanced", session.ExitUnhealthy, "kvctl: the cluster is not balanced yet"},
		{moving, stuck, "cluster wait --for balanced", session.ExitUnhealthy, "have to move, and 12 migrations to n2 are stuck"},
		{growing, "", "status", session.ExitUnhealthy, "kvctl: the cluster is rebalancing"},
		{growing, stuck, "status", session.ExitUnhealthy, "unhealthy: p0 has only 1 in-sync replicas, and 12 migrations to n2 are stuck"},
		{growing, `"nodes":[{"node":"n2","answers":false}]`, "status", session.ExitUnhealthy, "unhealthy"},
		{lacking, "", "status", session.ExitUnhealthy, "unhealthy"},
	} {
		runInBubble(t, tc.want, func(t *testing.T) {
			addr := script(t, map[string]string{
				"GET /cluster": cluster, "GET /partitions": `200 {"partitions":[{"id":"p0","primary":"n1",` + tc.partition + `}]}`,
				"GET /v1/partitions": "200 {" + tc.states + "}", "GET /partitions/stats": `200 {"partitions":1,"moving":1}`,
			})
			got := kvctlRun(t, "", append([]string{"--endpoints", addr}, strings.Fields(tc.args)...)...)
			output := got.stdout + got.stderr
			if got.code != tc.code || !strings.Contains(output, tc.want) || strings.Contains(output, "unhealthy") != strings.Contains(tc.want, "unhealthy") {
				t.Errorf("want exit code %d, got %+v", tc.code, got)
			}
		})
	}
}
