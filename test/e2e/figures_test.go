package e2e

import (
	"context"
	"flag"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/load"
)

var figures = flag.Bool("figures", false, "run the tests that only measure")

// figureRate is the number of operations per second. Half of them are writes.
const figureRate = 400

// foreground measures the latency of requests while do runs.
func foreground(t *testing.T, ctx context.Context, c *localcluster.Cluster, do func(context.Context) error) *load.Result {
	t.Helper()
	cfg := load.Defaults()
	cfg.Rate, cfg.Clients, cfg.Warmup = figureRate, 64, time.Second
	r, err := load.During(ctx, cfg, storeOf(t, c), do)
	must(t, "load", err)
	if r.Verdict() != load.Passed {
		t.Error(r.Finding())
	}
	return r
}
