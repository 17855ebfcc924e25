package browser

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestOneBarShowsAThrottledJoin(t *testing.T) {
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=8")
	harness.WaitBalanced(t, ctx, c)
	kv := harness.ClientOf(t, c, 0)
	for i := range 400 {
		_, err := kv.Set(ctx, fmt.Sprint("photo/", i), bytes.Repeat([]byte("x"), 50_000))
		must(t, "set", err)
	}
	harness.Ctl(t, ctx, c, "migration", "throttle", "--bytes-per-second", "512KiB")
	page := browser(t, ctx, "http://"+c.Nodes()[0].HTTPAddr)
	sees(t, page, "#still", "No migrations in progress")
	harness.Join(t, ctx, c)

	sees(t, page, "#rebalance", "of 6 replicas")
	sees(t, page, "#rebalance", "throttled to 512.0\u00a0KiB/s per node")
	sees(t, page, "#moves", "node-4 must receive its replica first")
	await.True(t, "more than a third of the bar", func() bool {
		return evaluate[float64](t, page, `document.querySelector("#rebalance progress").value`) > 0.4
	})
	sees(t, page, "#rebalance", " left")
	picture(t, page, "console-join.png")

	harness.Ctl(t, ctx, c, "migration", "throttle", "--reset")
	sees(t, page, "#still", "No migrations in progress")
	if !evaluate[bool](t, page, `document.querySelector("#rebalance").hidden`) {
		t.Error("the bar stays after the rebalance")
	}
}
