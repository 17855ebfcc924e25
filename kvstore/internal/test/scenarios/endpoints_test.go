package scenarios

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// response is the answer to one HTTP request.
type response struct {
	status int
	header http.Header
	body   string
}

// exchange is like [world.request], and also returns the header. It sends the body only after the
// node has asked for it. Otherwise the node could close the connection before the client has read
// the error.
func (w *world) exchange(id, method, path string, body io.Reader) response {
	w.t.Helper()
	req, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+kvtest.HTTPAddr(id)+path, body)
	must(w.t, "request", err)
	if body != nil {
		req.Header.Set("Expect", "100-continue")
	}
	transport := &http.Transport{DialContext: w.Dial, DisableKeepAlives: true, ExpectContinueTimeout: requestTimeout}
	resp, err := transport.RoundTrip(req)
	must(w.t, method+" "+path, err)
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	must(w.t, "read the answer", err)
	return response{resp.StatusCode, resp.Header, string(content)}
}

// decodeResponse reads a JSON answer with status 200.
func decodeResponse(t *testing.T, a response, into any) {
	t.Helper()
	if a.status != 200 || !strings.HasPrefix(a.header.Get("Content-Type"), "application/json") {
		t.Fatalf("not JSON with status 200: %+v", a)
	}
	if err := json.Unmarshal([]byte(a.body), into); err != nil {
		t.Fatalf("%v: %s", err, a.body)
	}
}

func wantErrorCode(t *testing.T, a response, status int, code string) {
	t.Helper()
	var body struct {
		Error struct{ Code, Message string }
	}
	err := json.Unmarshal([]byte(a.body), &body)
	if a.status != status || err != nil || body.Error.Code != code || body.Error.Message == "" {
		t.Errorf("want status %d with code %q and a message, got %d: %.300s", status, code, a.status, a.body)
	}
}

func TestEndpoints(t *testing.T) {
	config := kvtest.Config{Cluster: clusterkit.Config{ClusterName: "shop", PartitionCount: 8}}
	run(t, config, func(t *testing.T, w *world) {
		for _, id := range w.IDs() {
			checkEndpoints(t, w, id)
		}
	})
}

func checkEndpoints(t *testing.T, w *world, id string) {
	t.Log("the endpoints of", id)
	get := func(path string) response { return w.exchange(id, "GET", path, nil) }

	var cluster struct {
		ClusterName string `json:"cluster_name"`
		ClusterUUID string `json:"cluster_uuid"`
		Version     uint64
		Leader      string
		Config      struct {
			PartitionCount    int `json:"partition_count"`
			ReplicationFactor int `json:"replication_factor"`
			MinInSync         int `json:"min_in_sync"`
		}
		Nodes []struct {
			ID, Name, IP string
			RaftAddr     string `json:"raft_addr"`
			Alive        bool
		}
	}
	decodeResponse(t, get("/cluster"), &cluster)
	cfg := cluster.Config
	if cluster.ClusterName != "shop" || cluster.ClusterUUID == "" || cluster.Version == 0 || cluster.Leader == "" ||
		cfg.PartitionCount != 8 || cfg.ReplicationFactor != 3 || cfg.MinInSync != 2 || len(cluster.Nodes) != 3 {
		t.Errorf("/cluster: %+v", cluster)
	}
	for i, want := range w.IDs() {
		got := cluster.Nodes[i]
		if got.ID != want || got.IP != kvtest.HTTPAddr(want) || got.RaftAddr != want+":9001" || got.Name == "" || !got.Alive {
			t.Errorf("/cluster: node %+v, want %s", got, want)
		}
	}

	var partitions struct {
		Partitions []struct {
			ID, Primary string
			Epoch       uint64
			Members     []any
			InSync      []any `json:"in_sync"`
		}
	}
	decodeResponse(t, get("/partitions"), &partitions)
	if len(partitions.Partitions) != 8 {
		t.Fatalf("/partitions: %+v", partitions)
	}
	for _, p := range partitions.Partitions {
		if p.ID == "" || p.Primary == "" || p.Epoch == 0 || len(p.Members) != 3 || len(p.InSync) != 3 {
			t.Errorf("/partitions: %+v", p)
		}
	}

	var key struct {
		Key       string
		Partition struct{ ID string }
		Primary   struct{ ID string }
		Replicas  []struct{ ID string }
	}
	decodeResponse(t, get("/partitions/key?key=user%3A1"), &key)
	if key.Key != "user:1" || !strings.HasPrefix(key.Partition.ID, "partition-") || key.Primary.ID == "" || len(key.Replicas) != 2 {
		t.Errorf("/partitions/key: %+v", key)
	}
	wantErrorCode(t, get("/partitions/key"), 400, "bad_request")

	for _, path := range []string{"/partitions/stats", "/consensus/leader", "/consensus/stats", "/health", "/health/detailed", "/livez", "/readyz"} {
		var fields map[string]any
		decodeResponse(t, get(path), &fields)
		if len(fields) == 0 {
			t.Errorf("%s is empty", path)
		}
	}
	if got := get("/metrics"); got.status != 200 || !strings.Contains(got.body, "# TYPE clusterkit_") {
		t.Errorf("/metrics: %d %.200s", got.status, got.body)
	}
	wantErrorCode(t, get("/no/such/endpoint"), 404, "not_found")
	if got := w.exchange(id, "DELETE", "/cluster", nil); got.status != 405 {
		t.Errorf("DELETE /cluster: %+v", got)
	}
}
