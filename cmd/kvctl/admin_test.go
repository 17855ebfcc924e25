package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func TestAdministration(t *testing.T) {
	const stats = `200 {"partitions":2,"without_primary":0,"under_replicated":0,"moving":1,"nodes":[{"node":"n1","primaries":1,"replicas":2,"learners":0},{"node":"n2","primaries":0,"replicas":0,"learners":0}]}`
	for _, tc := range []struct {
		args    string
		answers map[string]string
		code    int
		stdout  []string
		stderr  string
	}{
		{"node ls", map[string]string{
			"GET /nodes":            `200 {"nodes":[{"id":"n1","ip":"h:1","alive":true,"weight":1,"zone":"z"},{"id":"n2","ip":"h:2","alive":true,"weight":2,"draining":true},{"id":"n3","ip":"h:3","weight":1}]}`,
			"GET /partitions/stats": stats, "GET /cluster": "200 {}", "GET /v1/partitions": "404", "GET /consensus/stats": "200 {}",
		}, session.ExitOK, []string{"n1     h:1       up        z      1        1           2          0", "n2     h:2       drained   -", "n3     h:3       DOWN"}, ""},
		{"node describe n1", map[string]string{"GET /nodes/n1": `200 {"id":"n1","weight":3}`, "GET /cluster": "200 {}", "GET /v1/partitions": "404"}, session.ExitOK, []string{`"weight": 3`}, ""},
		{"node drain n1", map[string]string{"POST /nodes/n1/drain": "204"}, session.ExitOK, nil, ""},
		{"node drain n1", map[string]string{"POST /nodes/n1/drain": `409 {"error":{"code":"refused","message":"refused: add a node first"}}`}, session.ExitError, nil, "add a node first"},
		{"node drain n9", map[string]string{"POST /nodes/n9/drain": `404 {"error":{"code":"unknown_node","message":"no such node: the nodes are n1, n2"}}`}, session.ExitNotFound, nil, "the nodes are n1, n2"},
		{"node drain", nil, session.ExitUsage, nil, "NODE is missing: kvctl node drain NODE"},
		{"node weight n1", nil, session.ExitUsage, nil, "WEIGHT is missing"},
		{"partition describe", nil, session.ExitUsage, nil, "PARTITION is missing"},
		{"node ls --zone z", nil, session.ExitUsage, nil, "See kvctl node ls --help."},
		{"node undrain n1", map[string]string{"POST /nodes/n1/undrain": "204"}, session.ExitOK, nil, ""},
		{"node remove n1", map[string]string{"DELETE /nodes/n1": "204"}, session.ExitOK, nil, ""},
		{"node weight n1 2", map[string]string{`PUT /nodes/n1/weight {"weight":2}`: "204"}, session.ExitOK, nil, ""},
		{"node weight n1 two", nil, session.ExitUsage, nil, "use a whole number"},
		{"node decommission n1", map[string]string{
			"GET /nodes/n1": `200 {"id":"n1","raft_id":"n1/d1"}`, "POST /nodes/n1%2Fd1/decommission?timeout=5s": "204",
		}, session.ExitOK, nil, ""},
		{"node decommission n1", map[string]string{
			"GET /nodes/n1": `404 {"error":{"code":"unknown_node","message":"no such node"}}`, "POST /nodes/n1%2F/decommission?timeout=5s": "204",
		}, session.ExitOK, nil, ""},
		{"partition rebalance", map[string]string{"POST /moves/resume": "204"}, session.ExitOK, nil, ""},
		{"partition rebalance --drain n1", nil, session.ExitUsage, nil, "need --dry-run"},
		{"partition rebalance --dry-run --drain n1", map[string]string{
			`POST /moves/plan {"drain":["n1"]}`: `200 {"rounds":[[{"partition":"partition-0","kind":"copy","node":"n2"}]],"copies":1,"nodes":[{"node":"n2","primaries":1,"copies":1}]}`,
		}, session.ExitOK, []string{"1       partition-0   copy   n2", "1 copies would be made"}, ""},
		{"partition describe partition-1", map[string]string{"GET /v1/partitions": `200 {"partitions":[]}`, "GET /partitions": `200 {"partitions":[{"id":"partition-0"},{"id":"partition-1","epoch":7}]}`}, session.ExitOK, []string{`"epoch": 7`}, ""},
		{"partition describe nothing", map[string]string{"GET /v1/partitions": `200 {"partitions":[]}`, "GET /partitions": `200 {"partitions":[{"id":"partition-0"}]}`}, session.ExitNotFound, nil, `no partition "nothing"`},
		{"migration ls", map[string]string{
			"GET /moves": `200 {"version":3,"paused":true,"moves":[{"partition":"partition-0","kind":"copy","node":"n2","from":"n1","waiting":"moves are paused"}]}`,
			"GET /nodes": `200 {"nodes":[{"id":"n1","ip":"SELF"}]}`, // n1 is down
		}, session.ExitOK, []string{"Moves are paused.", "partition-0   copy   n2     n1     -       -          -      -     moves are paused"}, ""},
		{"migration ls", map[string]string{
			"GET /moves":                 `200 {"version":3,"moves":[{"partition":"partition-0","kind":"copy","node":"n2","from":"n1"}]}`,
			"GET /nodes":                 `200 {"nodes":[{"id":"n2","ip":"SELF","alive":true}]}`,
			"GET /v1/migrations?node=n2": `200 {"node":"n2","migrations":[{"partition":"partition-0","node":"n2","phase":"copying snapshot","bytes":1048576,"total":4194304,"rate":2097152,"eta_seconds":1.5},{"partition":"partition-1","node":"n2","source":"n3","phase":"waiting","waiting":"this node makes 2 copies at a time, 2 are before this one","behind":7}]}`,
		}, session.ExitOK, []string{
			"partition-0   copy     n2     n1     copying snapshot   [=====>              ]  25% 1.0 MiB/4.0 MiB   2.0 MiB/s   2s    -",
			"partition-1   return   n2     n3     waiting            7 entries behind                              -           -     this node makes 2 copies",
		}, ""},
		{"migration ls", map[string]string{
			"GET /moves": `200 {"version":3,"moves":[]}`, "GET /nodes": `200 {"nodes":[{"id":"n2","ip":"SELF","alive":true}]}`, "GET /v1/migrations?node=n2": "404",
		}, session.ExitUnavailable, []string{"No moves are pending."}, "cannot show the migrations on n2"},
		{"partition move partition-1 --from n1 --to n4 --primary n2", map[string]string{
			`POST /partitions/partition-1/move {"from":"n1","to":"n4","primary":"n2"}`: `200 {"desired":["n2","n4","n3"],"until_next_plan":true}`,
		}, session.ExitOK, []string{"partition-1 will be on n2 (the primary), n4, n3", "the next rebalance, when a node joins or leaves, will undo it"}, ""},
		{"partition move partition-1 --primary n2", map[string]string{
			`POST /partitions/partition-1/move {"primary":"n2"}`: `409 {"error":{"code":"refused","message":"refused: n2 is down"}}`,
		}, session.ExitError, nil, "n2 is down"},
		{"partition move partition-1 --from n1", nil, session.ExitUsage, nil, "use --from and --to together"},
		{"partition move partition-1", nil, session.ExitUsage, nil, "use --from and --to, --primary, or all three"},
		{"partition verify partition-1", map[string]string{
			"POST /v1/partitions/partition-1/verify": `200 {"partition":"partition-1","position":"2.9","ok":true,"copies":[{"node":"n1","primary":true,"state":"ok","items":7,"digest":"00aa"}]}`,
		}, session.ExitOK, []string{"partition-1     2.9           n1                ok                      7  00aa              primary"}, ""},
		{"partition verify --all", map[string]string{
			"GET /cluster":       `200 {"leader":"n1"}`,
			"GET /v1/partitions": `200 {"partitions":[]}`, "GET /partitions": `200 {"partitions":[{"id":"partition-0"},{"id":"partition-1"}]}`,
			"POST /v1/partitions/partition-0/verify": `200 {"position":"2.9","copies":[{"node":"n1","state":"differs","items":7,"digest":"00aa","remade":true}]}`,
			"POST /v1/partitions/partition-1/verify": `200 {"position":"2.9","ok":true,"copies":[{"node":"n1","state":"ok","items":8,"digest":"00ab"}]}`,
		}, session.ExitUnequal, []string{"differs", "(being replaced)", "00ab"}, "partition-0: its replicas differ, or could not all be compared"},
		{"partition verify partition-9", map[string]string{
			"POST /v1/partitions/partition-9/verify": `404 {"error":{"code":"not_found","message":"there is no partition"}}`,
		}, session.ExitNotFound, nil, "there is no partition"},
		{"partition verify --all", map[string]string{"GET /cluster": `200 {"leader":"n1"}`, "GET /v1/partitions": `200 {"partitions":[]}`, "GET /partitions": `200 {"partitions":[]}`}, session.ExitError, nil, "lists no partitions"},
		{"partition verify", nil, session.ExitUsage, nil, "use one partition, like partition-5, or --all"},
		{"partition verify partition-0 --all", nil, session.ExitUsage, nil, "use one partition, like partition-5, or --all"},
		{"migration pause", map[string]string{"POST /moves/pause": "204"}, session.ExitOK, nil, ""},
		{"migration watch", map[string]string{"GET /moves": `200 {"version":3,"moves":[]}`, "GET /nodes": `200 {"nodes":[]}`}, session.ExitOK, []string{"map 3: 0 moves pending"}, ""},
		{"migration throttle", map[string]string{
			"GET /nodes":                 `200 {"nodes":[{"id":"n2","ip":"SELF","alive":true}]}`,
			"GET /v1/migrations?node=n2": `200 {"node":"n2","throttle":{"bytes_per_second":33554432,"copies":2,"override":{}}}`,
		}, session.ExitOK, []string{"n2     32.0 MiB/s   2        the cluster"}, ""},
		{"migration throttle --bytes-per-second 8MiB", map[string]string{`PUT /v1/migrations/throttle {"bytes_per_second":8388608}`: "204"}, session.ExitOK, nil, ""},
		{"migration throttle --bytes-per-second 0 --copies 3", map[string]string{`PUT /v1/migrations/throttle {"bytes_per_second":0,"copies":3}`: "204"}, session.ExitOK, nil, ""},
		{"migration throttle --copies 0", map[string]string{`PUT /v1/migrations/throttle {"copies":0}`: `400 {"error":{"code":"bad_request","message":"copies is 0: use 1 to 64"}}`}, session.ExitUsage, nil, "use 1 to 64"},
		{"migration throttle --bytes-per-second 1.5MB --copies 010", map[string]string{`PUT /v1/migrations/throttle {"bytes_per_second":1500000,"copies":10}`: "204"}, session.ExitOK, nil, ""},
		{"migration throttle --bytes-per-second -1", nil, session.ExitUsage, nil, "use 0"},
		{"migration throttle --bytes-per-second fast", nil, session.ExitUsage, nil, "use a whole number of bytes"},
		{"migration throttle --reset", map[string]string{"DELETE /v1/migrations/throttle": "204"}, session.ExitOK, nil, ""},
		{"cluster wait --for balanced --timeout 50ms", map[string]string{"GET /partitions/stats": stats}, session.ExitUnhealthy, nil, "1 of 2 partitions still have to move"},
		{"cluster wait --for ever", nil, session.ExitUsage, nil, "use healthy or balanced"},
	} {
		runInBubble(t, tc.args, func(t *testing.T) {
			got := kvctlRun(t, "", append([]string{"--endpoints", script(t, tc.answers)}, strings.Fields(tc.args)...)...)
			if got.code != tc.code || !strings.Contains(got.stderr, tc.stderr) {
				t.Errorf("%+v, want code %d and %q", got, tc.code, tc.stderr)
			}
			if tc.stdout == nil && got.stdout != "" {
				t.Errorf("printed\n%sand no message on stderr", got.stdout)
			}
			for _, want := range tc.stdout {
				if !strings.Contains(got.stdout, want) {
					t.Errorf("printed\n%swithout %q", got.stdout, want)
				}
			}
		})
	}
}

func TestWebServerConfirmsNoChangeOfANode(t *testing.T) {
	web := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "{}")
	})
	for _, command := range []string{"node decommission n1", "node remove n1", "node drain n1", "node weight n1 2", "partition verify --all"} {
		got := kvctlRun(t, "", append([]string{"--endpoints", web}, strings.Fields(command)...)...)
		if got.code == session.ExitOK || !strings.Contains(got.stderr, "address of a node") {
			t.Errorf("%s: %+v", command, got)
		}
	}
}
