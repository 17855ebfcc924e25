//go:build compat

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// startOneUpgraded starts two nodes of a release, and a third of this tree.
func startOneUpgraded(t *testing.T, ctx context.Context, r release.Release) *localcluster.Cluster {
	c := harness.NewCluster(t, 3)
	for i, n := range c.Nodes() {
		if i < 2 {
			c.Install(i, programsOf(t, r).kvnode)
		}
		must(t, "start", n.Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	return c
}

// Old nodes, as the endpoint or as a primary, refuse ranges with the fix and delete nothing.
func TestCompatRangesNeedAnUpgrade(t *testing.T) {
	eachPeerWithout(t, protocol.Ranges, func(t *testing.T, r release.Release) {
		ctx := harness.Within(t, 3*time.Minute)
		c := startOneUpgraded(t, ctx, r)
		const keys = 100
		harness.SetOrdered(t, ctx, harness.ClientOf(t, c, 0), "k/", keys, nil, 0)
		for _, i := range []int{0, 2} {
			cl := harness.ClientOf(t, c, i)
			_, count := cl.Count(ctx, client.Range{})
			_, deletion := cl.DeleteRange(ctx, client.Range{Prefix: "k/"}, client.DeleteRangeOptions{})
			var scan error
			for _, scan = range cl.Scan(ctx, "", client.ScanOptions{Sorted: true}) {
				break
			}
			for _, err := range []error{count, deletion, scan} {
				if !client.IsCertain(err) || errors.Is(err, api.ErrNotFound) || !strings.Contains(err.Error(), "upgrade all nodes") {
					t.Errorf("node %d: %v", i, err)
				}
			}
			if n := len(harness.ScanKeys(t, ctx, cl, "k/", client.ScanOptions{})); n != keys {
				t.Errorf("node %d has %d of %d keys", i, n, keys)
			}
		}
	})
}
