package clusters_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func TestHTTPEndpoints(t *testing.T) {
	inCluster(t, clustertest.Config{}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		p, err := c.Node("node-2").GetPartition("user:1")
		if err != nil {
			t.Fatal(err)
		}
		tests := []struct {
			path   string
			status int
			check  func(t *testing.T, body map[string]any)
		}{
			{"/cluster", 200, func(t *testing.T, body map[string]any) {
				nodes := body["nodes"].([]any)
				first := nodes[0].(map[string]any)
				if body["cluster_name"] != "clusterkit" || body["leader"] != leader || len(nodes) != 3 ||
					first["id"] != "node-1" || first["ip"] != "node-1:8080" || first["alive"] != true {
					t.Errorf("%v", body)
				}
				if config := body["config"].(map[string]any); config["partition_count"] != 16.0 || config["replication_factor"] != 3.0 {
					t.Errorf("%v", config)
				}
			}},
			{"/partitions", 200, func(t *testing.T, body map[string]any) {
				if list := body["partitions"].([]any); len(list) != 16 || list[5].(map[string]any)["id"] != "partition-5" {
					t.Errorf("%v", body)
				}
			}},
			{"/partitions/stats", 200, func(t *testing.T, body map[string]any) {
				if body["partitions"] != 16.0 || body["without_primary"] != 0.0 || body["under_replicated"] != 0.0 || body["moving"] != 0.0 || len(body["nodes"].([]any)) != 3 {
					t.Errorf("%v", body)
				}
			}},
			{"/partitions/key?key=user:1", 200, func(t *testing.T, body map[string]any) {
				if body["key"] != "user:1" || body["partition"].(map[string]any)["id"] != p.ID ||
					body["primary"].(map[string]any)["id"] != p.Primary || len(body["replicas"].([]any)) != 2 {
					t.Errorf("%v", body)
				}
			}},
			{"/partitions/key", 400, wantCode("bad_request")},
			{"/partitions/key?key=", 400, wantCode("bad_request")},
			{"/consensus/leader", 200, func(t *testing.T, body map[string]any) {
				if body["leader"] != leader || body["raft_addr"] != leader+":9001" || body["is_self"] != (leader == "node-2") {
					t.Errorf("%v", body)
				}
			}},
			{"/consensus/stats", 200, func(t *testing.T, body map[string]any) {
				if len(body["servers"].([]any)) != 3 || body["leader"] != leader || body["applied_index"].(float64) < 1 {
					t.Errorf("%v", body)
				}
			}},
			{"/nodes", 200, func(t *testing.T, body map[string]any) {
				nodes := body["nodes"].([]any)
				held := 0.0
				for _, n := range nodes {
					held += n.(map[string]any)["primaries"].(float64) + n.(map[string]any)["replicas"].(float64)
				}
				if len(nodes) != 3 || held != 3*16 {
					t.Errorf("%v", body)
				}
			}},
			{"/nodes/node-3", 200, func(t *testing.T, body map[string]any) {
				if body["id"] != "node-3" || body["primaries"].(float64)+body["replicas"].(float64) != 16 {
					t.Errorf("%v", body)
				}
			}},
			{"/nodes/node-9", 404, wantCode("unknown_node")},
			{"/moves", 200, func(t *testing.T, body map[string]any) {
				if len(body["moves"].([]any)) != 0 || body["paused"] != false {
					t.Errorf("%v", body)
				}
			}},
			{"/metadata", 200, func(t *testing.T, body map[string]any) {
				if len(body["metadata"].(map[string]any)) != 0 {
					t.Errorf("%v", body)
				}
			}},
			{"/metadata/nothing", 404, wantCode("not_found")},
			{"/cluster?wait=2m", 400, wantCode("bad_request")},
			{"/cluster?wait=soon", 400, wantCode("bad_request")},
			{"/cluster?version=new", 400, wantCode("bad_request")},
			{"/openapi.json", 200, func(t *testing.T, body map[string]any) {
				if body["openapi"] != "3.1.0" {
					t.Errorf("openapi %v", body["openapi"])
				}
			}},
			{"/health", 200, wantStatus("ok")},
			{"/livez", 200, wantStatus("ok")},
			{"/livez?verbose", 200, wantChecks("membership")},
			{"/readyz", 200, wantStatus("ready")},
			{"/readyz?verbose", 200, wantChecks("running", "membership", "map", "session", "lease", "links")},
			{"/health/detailed", 200, func(t *testing.T, body map[string]any) {
				if body["status"] != "ok" || body["holds_lease"] != true || body["node"].(map[string]any)["id"] != "node-2" {
					t.Errorf("%v", body)
				}
			}},
			{"/nowhere", 404, wantCode("not_found")},
			{"/cluster/join", 405, wantCode("method_not_allowed")},
		}
		for _, tt := range tests {
			got := ask(t, c, "node-2", tt.path)
			if got.Status != tt.status {
				t.Fatalf("%s: status %d, want %d: %v", tt.path, got.Status, tt.status, got.Body)
			}
			t.Log(tt.path)
			tt.check(t, got.Body)
		}

		follower := otherThan(c, leader)
		for body, want := range map[string]string{
			fmt.Sprintf(`{"protocol":%d,"node_id":"node-9","store":"s","raft_addr":"node-9:9001","cluster_name":"other"}`, protocol.Latest): "join_refused",
			fmt.Sprintf(`{"protocol":%d,"node_id":"node-2","store":"s","raft_addr":"node-9:9001"}`, protocol.Latest):                        "node_id_in_use",
			`{"protocol":0,"node_id":"node-9","store":"s","raft_addr":"node-9:9001"}`:                                                       "protocol_version",
			`{"node_id":""}`: "bad_request",
			`not JSON`:       "bad_request",
		} {
			if got := send(t, c, follower, http.MethodPost, "/cluster/join", body); got.Code() != want {
				t.Errorf("%s: %d %v; want %s", body, got.Status, got.Body, want)
			}
		}
	})
}

func wantCode(code string) func(*testing.T, map[string]any) {
	return func(t *testing.T, body map[string]any) {
		if detail, ok := body["error"].(map[string]any); !ok || detail["code"] != code || detail["message"] == "" {
			t.Errorf("%v, want code %q", body, code)
		}
	}
}

func wantStatus(status string) func(*testing.T, map[string]any) {
	return func(t *testing.T, body map[string]any) {
		if body["status"] != status {
			t.Errorf("%v, want status %q", body, status)
		}
	}
}

// wantChecks checks that the response contains exactly these checks, and that
// all of them are ok.
func wantChecks(names ...string) func(*testing.T, map[string]any) {
	return func(t *testing.T, body map[string]any) {
		var got []string
		for _, c := range body["checks"].([]any) {
			if c := c.(map[string]any); c["status"] == "ok" {
				got = append(got, c["name"].(string))
			}
		}
		if !slices.Equal(got, names) {
			t.Errorf("ok are %v, want %v: %v", got, names, body)
		}
	}
}

// TestETagChangesOnFailover checks that a request with the tag from before a failover
// returns the new primary, and not 304.
func TestETagChangesOnFailover(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		witness := otherThan(c, leader)
		key := ""
		for i := 0; key == ""; i++ {
			p, err := c.Node(witness).GetPartition(fmt.Sprint(i))
			if err != nil {
				t.Fatal(err)
			}
			if p.Primary == leader {
				key = fmt.Sprint(i)
			}
		}
		keyPath := "/partitions/key?key=" + key
		paths := []string{"/cluster", "/nodes", "/nodes/" + leader, "/partitions", "/partitions/stats", keyPath, "/moves", "/metadata"}
		before := make(map[string]string)
		for _, path := range paths {
			before[path] = ask(t, c, witness, path).Header.Get("ETag")
			if got := ask(t, c, witness, path, "If-None-Match", before[path]); got.Status != http.StatusNotModified || got.Header.Get("ETag") != before[path] {
				t.Errorf("%s unchanged: %d, tag %s", path, got.Status, got.Header.Get("ETag"))
			}
		}
		c.Kill(leader)
		c.Eventually("failover", func() bool {
			p, err := c.Node(witness).GetPartition(key)
			return err == nil && p.Primary != leader
		})
		for _, path := range paths {
			got := ask(t, c, witness, path, "If-None-Match", before[path])
			if got.Status != http.StatusOK || got.Header.Get("ETag") == before[path] {
				t.Errorf("%s after the failover: %d, tag %s", path, got.Status, got.Header.Get("ETag"))
			}
		}
		primary := ask(t, c, witness, keyPath, "If-None-Match", before[keyPath]).Body["primary"].(map[string]any)
		if primary["id"] == leader || primary["alive"] != true {
			t.Errorf("the primary after the failover is %v", primary)
		}
		for _, ck := range c.Nodes() {
			node := ck.GetMyNodeID()
			c.Eventually("equal tags on all nodes", func() bool {
				return ask(t, c, node, "/partitions").Header.Get("ETag") == ask(t, c, witness, "/partitions").Header.Get("ETag")
			})
		}
		if got := send(t, c, witness, http.MethodHead, "/partitions", ""); got.Status != 200 || got.Header.Get("ETag") == "" {
			t.Errorf("HEAD: %d %v", got.Status, got.Header)
		}
	})
}

// TestExternalHTTP serves the handler as an application does.
func TestExternalHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{
			Nodes:   2,
			Options: func(o *clusterkit.Options) { o.ExternalHTTP = o.NodeID == "node-1" },
			Prepare: func(ck *clusterkit.ClusterKit) {
				if o := ck.Options(); o.ExternalHTTP {
					listener, err := o.Network.Listen("tcp", o.HTTPAddr)
					succeeds(t, err)
					server := &http.Server{Handler: ck.Handler(), ReadHeaderTimeout: time.Minute}
					go func() { _ = server.Serve(listener) }() // it ends with its host
				}
			},
		})
		if got := ask(t, c, "node-1", "/cluster"); got.Status != 200 || got.Body["cluster_uuid"] != c.Map().ClusterUUID {
			t.Errorf("%d %v", got.Status, got.Body)
		}
	})
}
