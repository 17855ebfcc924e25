package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// Nodes that join can start before the node that creates the cluster. SIGTERM
// stops each node with exit code 0, and the data is still available afterwards.
func TestStartInReverseAndStop(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.NewCluster(t, 3)
	for i := range c.Nodes() {
		must(t, "start", c.Nodes()[2-i].Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	_, err := harness.ClientOf(t, c, 1).Set(ctx, "k", []byte("v"))
	must(t, "set", err)
	for i := range c.Nodes() {
		must(t, "stop", c.Stop(ctx, i))
		must(t, "restart", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
	}
	must(t, "stop all", c.StopAll(ctx))
	for i := range c.Nodes() {
		must(t, "restart", c.Restart(ctx, 2-i))
	}
	must(t, "wait", c.WaitInSync(ctx))
	if got, err := harness.ClientOf(t, c, 2).Get(ctx, "k"); err != nil || string(got.Data) != "v" {
		t.Errorf("get: %q, %v", got.Data, err)
	}
}

// A node that has not joined a cluster yet is live but not ready, and refuses
// requests for keys.
func TestNotReady(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, time.Minute)
	c := harness.NewCluster(t, 2)
	joiner := c.Nodes()[1]
	must(t, "start", joiner.Start(ctx))
	base := "http://" + joiner.HTTPAddr
	if got := harness.Request(t, ctx, "GET", base+"/livez", nil); got.Status != 200 {
		t.Errorf("/livez: %+v", got)
	}
	if got := harness.Request(t, ctx, "GET", base+"/readyz", nil); got.Status != 503 {
		t.Errorf("/readyz: %+v", got)
	}
	for _, method := range []string{"PUT", "GET", "DELETE"} {
		wantError(t, harness.Request(t, ctx, method, base+"/v1/kv/k", nil), 503, "unavailable")
	}
	must(t, "stop", c.Stop(ctx, 1))
}
