//go:build compat

package e2e

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

// TestCompatPlainHookInABusyService joins two nodes of testdata/shop to one of the last release.
// Their copies must complete although the service keeps starting goroutines, and none before it has its data.
func TestCompatPlainHookInABusyService(t *testing.T) {
	t.Parallel()
	old := release.BuildAgainst(t, "testdata/shop/main.go")
	today := gobuild.Program(t, testdata+"shop")
	for _, tracer := range []string{"TRACED=", "TRACED=hook", "TRACED=helper"} {
		t.Run(tracer, func(t *testing.T) {
			t.Parallel()
			nodes := harness.AddApp(t, nil, old)
			await.True(t, "the first node", func() bool { return await.Get(nodes[0].Addr, "/readyz") != "" })
			nodes = harness.AddApp(t, nodes, today, tracer)
			nodes = harness.AddApp(t, nodes, today, tracer)
			await.Settled(t, nodes[0].Addr, 3)
			for _, n := range nodes[1:] {
				if got := await.Get(n.Addr, "/copied"); got != "16" {
					t.Errorf("%q of 16 copies had their data when they counted as complete", got)
				}
			}
		})
	}
}
