//go:build amd64 || arm64

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// checkNamed returns an error unless the status, a warning and the metric all name a node and the reason.
func checkNamed(s *client.Status, metrics, node string, reason degraded.Reason) error {
	isNamed := func(n client.Node) bool { return n.ID == node && n.Degraded == string(reason) }
	if !slices.ContainsFunc(s.Nodes, isNamed) {
		return fmt.Errorf("the status has the nodes %+v", s.Nodes)
	}
	warning := fmt.Sprintf("%s is degraded (%s)", node, reason)
	if !slices.ContainsFunc(s.Warnings, func(w api.Warning) bool { return strings.Contains(w.Message, warning) }) {
		return fmt.Errorf("the warnings are %v", s.Warnings)
	}
	series := fmt.Sprintf(`clusterkit_degraded_node\{degraded_node=%q,.*reason=%q.*\} 1`, node, reason)
	if !regexp.MustCompile(series).MatchString(metrics) {
		return fmt.Errorf("no metric matches %s", series)
	}
	return nil
}

// The starved node is the Raft leader, so it has every kind of role.
func TestStarvedNodeLosesItsRolesAndGetsThemBack(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 4*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=3")
	must(t, "wait", c.WaitEven(ctx))
	i, err := c.Leader(ctx)
	must(t, "leader", err)
	starved := c.Nodes()[i].ID
	other := (i + 1) % 3
	kv := harness.ClientOf(t, c, other)

	stop := harness.Starvation(c, i).Start(t)
	await.NoError(t, "the starved node is named", func() error {
		s, err := kv.Status(ctx)
		if err != nil {
			return err
		}
		return checkNamed(s, await.Get(c.Nodes()[other].HTTPAddr, "/metrics"), starved, degraded.Starved)
	})
	await.True(t, "the starved node has no role", func() bool {
		writeEverywhere(t, ctx, kv) // a partition without writes keeps its in-sync set
		s, err := kv.Status(ctx)
		return err == nil && harness.HasNoRole(s, starved)
	})
	stop()
	await.True(t, "the node has its roles back", func() bool {
		s, err := kv.Status(ctx)
		return err == nil && harness.HasAllRoles(s, starved) && s.Nodes[i].Degraded == ""
	})
	if !slices.ContainsFunc(harness.LoggedVerdicts(t, c), func(v harness.LoggedVerdict) bool { return v.Node == starved }) {
		t.Error("no log names the starved node")
	}
}

// writeEverywhere writes keys of several partitions.
func writeEverywhere(t *testing.T, ctx context.Context, c *client.Client) {
	t.Helper()
	for i := range 6 {
		await.True(t, "a write succeeds", func() bool {
			_, err := c.Set(ctx, fmt.Sprint("key-", i), []byte("x"))
			return err == nil
		})
	}
}
