package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// expectNoRequestInUnrelatedCluster starts another program on the port of a dead node. The survivor
// has no majority, so its map keeps the dead nodes as primaries.
func expectNoRequestInUnrelatedCluster(t *testing.T, unrelatedProgram string) {
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	survivor, dead := c.Nodes()[0], c.Nodes()[1]
	nodehttp.AwaitSettled(t, survivor.HTTPAddr, 3)
	must(t, "pause", c.Pause(2))
	must(t, "kill", c.Kill9(ctx, 1))
	must(t, "kill", c.Kill9(ctx, 2))
	key := "k"
	for !strings.Contains(nodehttp.Get(survivor.HTTPAddr, "/partitions/key?key="+key), `"primary":{"id":"`+dead.ID+`"`) {
		key += "k"
		if len(key) > 200 {
			t.Fatalf("%s is the primary of no key: %s", dead.ID, nodehttp.Get(survivor.HTTPAddr, "/partitions/key?key=k"))
		}
	}

	unrelated := harness.NewCluster(t, 1, "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
	unrelated.Install(0, unrelatedProgram)
	stranger := unrelated.Nodes()[0]
	stranger.HTTPAddr = dead.HTTPAddr
	must(t, "start", stranger.Start(ctx))
	nodehttp.AwaitSettled(t, stranger.HTTPAddr, 1)
	await.True(t, "the unrelated cluster has the key", func() bool {
		got := harness.Request(t, ctx, http.MethodPut, "http://"+stranger.HTTPAddr+api.PathKV+key, strings.NewReader("unrelated"))
		return got.Status == http.StatusNoContent
	})

	for _, line := range []string{"PUT " + api.PathKV + key, "GET " + api.PathKV + key, "POST " + api.PathLocks + key + "?ttl=1m"} {
		method, path, _ := strings.Cut(line, " ")
		got := harness.Request(t, ctx, method, "http://"+survivor.HTTPAddr+path, nil)
		if got.Status != http.StatusServiceUnavailable {
			t.Errorf("%s: %d %s", line, got.Status, got.Body)
		}
	}
	if got := nodehttp.Get(stranger.HTTPAddr, api.PathKV+key); got != "unrelated" {
		t.Errorf("the unrelated cluster has the value %q", got)
	}
}
