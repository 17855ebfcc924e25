package clusters_test

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestAdministrationOverHTTP sends all requests of an operator to a follower.
func TestAdministrationOverHTTP(t *testing.T) {
	need.Time(t)
	inCluster(t, fourNodes(), func(t *testing.T, c *clustertest.Cluster) {
		via := otherThan(c, c.Leader())
		do := func(method, path, body string, status int) apitest.Answer {
			t.Helper()
			got := send(t, c, via, method, path, body)
			if got.Status != status {
				t.Errorf("%s %s %s: %d %v, want %d", method, path, body, got.Status, got.Body, status)
			}
			return got
		}
		shows := func(path, field string, want any) {
			t.Helper()
			c.Eventually(fmt.Sprintf("%s with %s %v", path, field, want), func() bool { return ask(t, c, via, path).Body[field] == want })
		}

		do("PUT", "/nodes/node-4/weight", `{"weight":2}`, 204)
		shows("/nodes/node-4", "weight", 2.0)
		do("PUT", "/nodes/node-4/weight", `{"weight":1}`, 204)
		do("POST", "/moves/pause", "", 204)
		shows("/moves", "paused", true)
		do("POST", "/nodes/node-4/drain", "", 204)
		shows("/nodes/node-4", "draining", true)
		do("POST", "/nodes/node-4/undrain", "", 204)
		do("POST", "/moves/cancel", `{"partitions":["partition-3"]}`, 204)
		do("POST", "/moves/cancel", "", 204)
		do("POST", "/moves/resume", "", 204)
		shows("/moves", "paused", false)
		waitSettled(c, 3)

		do("PUT", "/metadata/a%2Fb%20c", `{"value":"1"}`, 204)
		shows("/metadata/a%2Fb%20c", "value", "1")
		if got := do("GET", "/metadata/a%2Fb%20c", "", 200); got.Body["key"] != "a/b c" {
			t.Errorf("%v", got.Body)
		}
		do("DELETE", "/metadata/a%2Fb%20c", "", 204)
		do("DELETE", "/metadata/a%2Fb%20c", "", 204)
		c.Eventually("deletion", func() bool { return ask(t, c, via, "/metadata/a%2Fb%20c").Status == 404 })

		if got := do("POST", "/moves/plan", "", 200); len(got.Body["rounds"].([]any)) != 0 {
			t.Errorf("a settled cluster plans %v", got.Body)
		}
		gone := otherThan(c, via, c.Leader())
		plan := do("POST", "/moves/plan", `{"remove":[],"drain":["`+gone+`"]}`, 200)
		if len(plan.Body["rounds"].([]any)) == 0 || plan.Body["copies"] != float64(state.CopiesOn(c.Node(via).Map(), gone)) {
			t.Errorf("to drain %s the plan is %v", gone, plan.Body)
		}

		// The drain continues after a decommission request has timed out.
		do("POST", "/moves/pause", "", 204)
		if got := do("POST", "/nodes/"+gone+"/decommission?timeout=1s", "", 202); got.Body["node"] != gone || got.Body["copies"] == 0.0 {
			t.Errorf("%v", got.Body)
		}
		shows("/nodes/"+gone, "draining", true)
		do("POST", "/moves/resume", "", 204)
		named := url.PathEscape(c.Node(via).Map().Node(gone).RaftID)
		do("POST", "/nodes/"+gone+"%2Fanother-directory/drain", "", 409)
		do("POST", "/nodes/"+named+"/decommission?timeout=1m", "", 204)
		do("POST", "/nodes/"+named+"/decommission", "", 204)
		do("POST", "/nodes/"+gone+"%2F/decommission", "", 204)
		do("POST", "/nodes/"+gone+"/decommission", "", 204)
		do("DELETE", "/nodes/"+gone, "", 204)
		do("DELETE", "/nodes/"+named, "", 204)
		c.Eventually("removal", func() bool { return ask(t, c, via, "/nodes/"+gone).Status == 404 })
		c.Stop(gone)

		do("PUT", "/cluster/replication-factor", `{"replication_factor":2}`, 204)
		do("PUT", "/cluster/min-in-sync", `{"min_in_sync":1}`, 204)
		do("PUT", "/cluster/min-epoch", `{"min_epoch":1007}`, 204)
		if epoch := c.Node(via).Map().Partitions[0].Epoch; epoch < 1007 {
			t.Errorf("the epoch is %d after it was raised", epoch)
		}
		waitSettled(c, 2)
		leaving := c.Node(via)
		do("POST", "/cluster/leave", "", 204)
		waitDone(c, leaving)
		if err := leaving.Err(); !errors.Is(err, clusterkit.ErrLeft) {
			t.Errorf("the node that left ended with %v", err)
		}
		c.Stop(via)
		waitSettled(c, 2)
	})
}

// TestRefusalsOverHTTP sends requests that must fail, and checks the errors.
func TestRefusalsOverHTTP(t *testing.T) {
	inCluster(t, clustertest.Config{}, func(t *testing.T, c *clustertest.Cluster) {
		via := otherThan(c, c.Leader())
		p := c.Node(via).Map().Partitions[0]
		for _, tt := range []struct {
			method, path, body string
			status             int
			code, message      string
		}{
			{"POST", "/nodes/node-1/drain", "", 409, "refused", "without node-1 there are only 2: add a node first"},
			{"POST", "/nodes/node-1/decommission", "", 409, "refused", "add a node first"},
			{"POST", "/cluster/leave", "", 409, "refused", "add a node first"},
			{"DELETE", "/nodes/node-1", "", 409, "refused", "drain it first"},
			{"DELETE", "/nodes/node-9", "", 404, "unknown_node", "the nodes are node-1, node-2, node-3"},
			{"POST", "/nodes/node-9/drain", "", 404, "unknown_node", `"node-9"`},
			{"POST", "/nodes/node-9/decommission", "", 404, "unknown_node", `"node-9"`},
			{"POST", "/nodes/node-1/decommission?timeout=2h", "", 400, "bad_request", "timeout is \"2h\": use 0s to 1h0m0s"},
			{"POST", "/cluster/leave?timeout=long", "", 400, "bad_request", "timeout"},
			{"PUT", "/nodes/node-1/weight", `{"weight":0}`, 400, "bad_request", "use 1 to 1000"},
			{"PUT", "/nodes/node-1/weight", `{"wieght":1}`, 400, "bad_request", `unknown field "wieght": send {"weight":2}`},
			{"PUT", "/nodes/node-1/weight", `{"weight":"2"}`, 400, "bad_request", `field "weight" cannot be a string: send {"weight":2}`},
			{"PUT", "/nodes/node-1/weight", `{}`, 400, "bad_request", `field "weight" is missing`},
			{"PUT", "/nodes/node-1/weight", `{"weight":1} {}`, 400, "bad_request", "more data after the JSON value"},
			{"PUT", "/nodes/node-1/weight", ``, 400, "bad_request", "it is empty: send"},
			{"PUT", "/nodes/node-1/weight", `weight=1`, 400, "bad_request", "send"},
			{"PUT", "/nodes/node-9/weight", `{"weight":1}`, 404, "unknown_node", `"node-9"`},
			{"PUT", "/cluster/replication-factor", `{"replication_factor":4}`, 409, "refused", "there are only 3: add nodes first"},
			{"PUT", "/cluster/replication-factor", `{"replication_factor":99}`, 400, "bad_request", "use 1 (Config.MinInSync) to 16"},
			{"PUT", "/cluster/replication-factor", `{"factor":2}`, 400, "bad_request", "factor"},
			{"PUT", "/cluster/min-in-sync", `{"min_in_sync":4}`, 400, "bad_request", "use 1 to the replication factor"},
			{"PUT", "/cluster/min-in-sync", `{}`, 400, "bad_request", "missing"},
			{"PUT", "/cluster/min-epoch", `{"min_epoch":4194305}`, 400, "bad_request", "use at most 4194304"},
			{"PUT", "/cluster/min-epoch", `{}`, 400, "bad_request", "missing"},
			{"PUT", "/cluster/replication-factor", `{}`, 400, "bad_request", "missing"},
			{"POST", "/partitions/partition-0/accept-data-loss", fmt.Sprintf(`{"node":"node-1","epoch":%d}`, p.Epoch), 409, "refused", "no data needs to be lost"},
			{"POST", "/partitions/partition-0/accept-data-loss", `{"node":"node-1","epoch":99}`, 409, "stale", "not 99"},
			{"POST", "/partitions/partition-0/accept-data-loss", fmt.Sprintf(`{"node":"node-9","epoch":%d}`, p.Epoch), 404, "unknown_node", "node-9"},
			{"POST", "/partitions/partition-99/accept-data-loss", `{"node":"node-1","epoch":1}`, 404, "unknown_partition", "partition-0 to partition-15"},
			{"POST", "/partitions/0/accept-data-loss", `{"node":"node-1","epoch":1}`, 404, "unknown_partition", "partition-0 to partition-15"},
			{"POST", "/partitions/partition-0/accept-data-loss", `{"node":"node-1"}`, 400, "bad_request", `"epoch" is missing`},
			{"POST", "/partitions/partition-0/accept-data-loss", `{"epoch":1}`, 400, "bad_request", `"node" is missing`},
			{"POST", "/partitions/partition-0/accept-data-loss", "", 400, "bad_request", "it is empty"},
			{"POST", "/partitions/partition-0/move", `{"from":"node-1","to":"node-2"}`, 409, "refused", "node-2 already has a copy of partition-0"},
			{"POST", "/partitions/partition-0/move", `{"from":"node-1"}`, 400, "bad_request", "set both from and to"},
			{"POST", "/partitions/partition-0/move", `{}`, 400, "bad_request", "set both from and to"},
			{"POST", "/partitions/partition-0/move", `{"onto":"node-1"}`, 400, "bad_request", `"onto"`},
			{"POST", "/partitions/partition-0/move", `{"from":"node-1","to":"node-9"}`, 404, "unknown_node", `"node-9"`},
			{"POST", "/partitions/partition-16/move", `{"primary":"node-1"}`, 404, "unknown_partition", "partition-0 to partition-15"},
			{"POST", "/moves/cancel", `{"partitions":["partition-16"]}`, 404, "unknown_partition", `"partition-16"`},
			{"POST", "/moves/cancel", `{"partitions":[5]}`, 400, "bad_request", `{"partitions":["partition-5"]}`},
			{"POST", "/moves/plan", `{"drain":["node-1"]}`, 409, "refused", "add a node first"},
			{"POST", "/moves/plan", `{"drain":["node-9"]}`, 404, "unknown_node", `"node-9"`},
			{"POST", "/moves/plan", `{"weights":{"node-1":-1}}`, 400, "bad_request", "use 1 to 1000"},
			{"POST", "/moves/plan", `{"drop":["node-1"]}`, 400, "bad_request", `"drop"`},
			{"PUT", "/metadata/key", `{"value":"` + strings.Repeat("x", 4097) + `"}`, 400, "bad_request", "at most 4096 bytes"},
			{"PUT", "/metadata/key", `{}`, 400, "bad_request", `"value" is missing`},
			{"PUT", "/metadata/%ff", `{"value":"x"}`, 400, "bad_request", "UTF-8"},
			{"PUT", "/metadata/" + strings.Repeat("k", 129), `{"value":"x"}`, 400, "bad_request", "1 to 128 bytes"},
			{"PUT", "/metadata/key", `{"value":"` + strings.Repeat("x", httpapi.MaxBody) + `"}`, 413, "too_large", "524288"},
			{"POST", "/cluster/join", `{"node_id":"` + strings.Repeat("x", httpapi.MaxBody) + `"}`, 413, "too_large", "524288"},
		} {
			got := send(t, c, via, tt.method, tt.path, tt.body)
			if got.Status != tt.status || got.Code() != tt.code || !strings.Contains(got.Message(), tt.message) {
				t.Errorf("%s %s %.60s: %d %v, want %d %s with %q", tt.method, tt.path, tt.body, got.Status, got.Body, tt.status, tt.code, tt.message)
			}
		}
		if m := c.Node(via).Map(); m.Paused || len(m.Metadata) != 0 || m.Config.ReplicationFactor != 3 {
			t.Error("what was refused has changed the map")
		}
	})
}
