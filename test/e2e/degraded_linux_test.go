//go:build amd64 || arm64

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// intermittent is a fault that comes and goes.
type intermittent struct {
	begin, end func() error
	// down is the time from begin to end, and up is the time until the next begin.
	down, up time.Duration
}

// start repeats the fault until stop is called or the test ends. The node then runs again.
func (f intermittent) start(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var repeating sync.WaitGroup
	repeating.Go(func() {
		for ctx.Err() == nil {
			err := f.begin()
			_ = sleep.For(ctx, f.down)
			if err := errors.Join(err, f.end()); err != nil && t.Context().Err() == nil {
				t.Errorf("fault: %v", err)
				return
			}
			_ = sleep.For(ctx, f.up)
		}
	})
	stop = func() {
		cancel()
		repeating.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// suspension suspends the process of a node again and again.
func suspension(c *localcluster.Cluster, node int, down, up time.Duration) intermittent {
	return intermittent{
		begin: func() error { return c.Pause(node) },
		end:   func() error { return c.Continue(node) },
		down:  down,
		up:    up,
	}
}

// starvation lets a node run for 50 of every 300 ms, as on an overcommitted host.
func starvation(c *localcluster.Cluster, node int) intermittent {
	return suspension(c, node, 250*time.Millisecond, 50*time.Millisecond)
}

// hasNoRole reports whether a node does not lead Raft, and is in no in-sync set. A primary is always in sync.
func hasNoRole(s *client.Status, node string) bool {
	return s.Leader != "" && s.Leader != node && inSyncSets(s, node) == 0
}

// loggedVerdict is a log line which says that a node is degraded.
type loggedVerdict struct{ node, reason, line string }

var verdictLine = regexp.MustCompile(`(?m)^.*a node is degraded.* degraded_node=(\S+) reason=(\S+).*$`)

// loggedVerdicts returns the verdicts in the logs of all nodes. Polling the status could miss a short one.
func loggedVerdicts(t *testing.T, c *localcluster.Cluster) (verdicts []loggedVerdict) {
	t.Helper()
	for _, n := range c.Nodes() {
		log, err := os.ReadFile(n.LogFile)
		must(t, "read the log", err)
		for _, match := range verdictLine.FindAllStringSubmatch(string(log), -1) {
			verdicts = append(verdicts, loggedVerdict{node: match[1], reason: match[2], line: n.ID + ": " + match[0]})
		}
	}
	return verdicts
}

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
	short.Skip(t)
	ctx := harness.Within(t, 4*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=3")
	must(t, "wait", c.WaitEven(ctx))
	before, err := c.Status(ctx)
	must(t, "status", err)
	starved := before.Leader
	i, err := c.Index(starved)
	must(t, "leader", err)
	other := (i + 1) % 3
	kv := harness.ClientOf(t, c, other)

	stop := starvation(c, i).start(t)
	await.NoError(t, "the starved node is named", func() error {
		s, err := kv.Status(ctx)
		if err != nil {
			return err
		}
		return checkNamed(s, nodehttp.Get(c.Nodes()[other].HTTPAddr, "/metrics"), starved, degraded.Starved)
	})
	await.True(t, "the starved node has no role", func() bool {
		writeEverywhere(t, ctx, kv) // a partition without writes keeps its in-sync set
		s, err := kv.Status(ctx)
		return err == nil && hasNoRole(s, starved)
	})
	stop()
	await.True(t, "the node has its roles back", func() bool {
		s, err := kv.Status(ctx)
		return err == nil && hasAllRoles(s, starved) && s.Nodes[i].Degraded == ""
	})
	if !slices.ContainsFunc(loggedVerdicts(t, c), func(v loggedVerdict) bool { return v.node == starved }) {
		t.Error("no log names the starved node")
	}
}
