//go:build bench

package bench

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// These benchmarks drop and delay packets between nodes in network namespaces.

var threeNodes = make([]string, 3)

// timed waits until check succeeds, and records how long that took.
func timed(t *testing.T, name string, limit time.Duration, check func() error) {
	t.Helper()
	took := seconds(func() { await.NoError(t, name, check) })
	record(t, name, took, "s")
	if took > limit.Seconds() {
		t.Errorf("the limit is %v", limit)
	}
}

// servedAgain is the limit for the time from a cut until all keys are served again.
const servedAgain = 10 * time.Second

func startThreeWired(t *testing.T) *harness.Wired {
	t.Helper()
	return harness.StartWired(t, harness.Within(t, testTimeout), threeNodes)
}

func TestNetworkClosedPorts(t *testing.T) {
	for name, ports := range map[string][]uint16{"both ports": {8080, 9001}, "the Raft port": {9001}, "the HTTP port": {8080}} {
		t.Run(name, func(t *testing.T) {
			w := startThreeWired(t)
			leader, followers := w.Roles()
			timed(t, "a firewall blocks "+name+" of the leader: all keys are served after", servedAgain, w.ClosePorts(ports...))
			w.WantWarning(followers[0], "the network is cut", "to "+leader.ID)
		})
	}
}

func TestNetworkCutBetweenFollowers(t *testing.T) {
	const name = "a cut from one follower to the other: "
	w := startThreeWired(t)
	leader, followers := w.Roles()
	must(t, "shape", w.Network.Shape(followers[0].ID, followers[1].ID, cable.Shape{Cut: true}))
	timed(t, name+"all keys are served after", servedAgain, func() error { return w.CheckService(w.Nodes(), 2) })
	w.WantWarning(leader, "the network is cut", followers[0].ID, followers[1].ID)
	for _, n := range w.Nodes() {
		if w.Ask(n, http.MethodGet, "/readyz") == nil {
			timed(t, name+"MULTI then takes", time.Second, func() error { return w.Transact(n, leader) })
		}
	}
}

func TestNetworkIsolatedNode(t *testing.T) {
	const name = "go-redis uses an isolated node: "
	w := startThreeWired(t)
	setAll := w.RedisClusterWriter()
	await.NoError(t, "writes", setAll)
	w.Shape(cable.Shape{Cut: true}, w.Nodes()[:1], w.Nodes())
	timed(t, name+"it writes all keys after", servedAgain, setAll)
	timed(t, name+"writing them again takes", time.Second, setAll)
}

func TestNetworkOutages(t *testing.T) {
	w := startThreeWired(t)
	for _, outage := range []time.Duration{4 * time.Second, 3200 * time.Millisecond, 7 * time.Second, 14 * time.Second, 33 * time.Second} {
		w.Outage(outage)
		timed(t, fmt.Sprint("writes resume after an outage of ", outage), 3*time.Second, func() error { return w.Serves(w.Nodes()...) })
	}
}

// TestNetworkSlowLink gives the Raft leader bad links. One client must get its latency back.
func TestNetworkSlowLink(t *testing.T) {
	for name, shape := range map[string]cable.Shape{"delay": {Delay: 50 * time.Millisecond}, "loss": {Loss: 0.05}} {
		t.Run(name, func(t *testing.T) {
			w := startThreeWired(t)
			slow, others := w.Roles()
			writes := timing.Load{Clients: setters(t, harness.ClientOf(t, w.Cluster, 0), 1, 1000)}
			before := measureFor(t, writes, 0, 5*time.Second).Latency
			w.Shape(shape, []*localcluster.Node{slow}, others)
			timed(t, name+" on one node: it has no role after", 20*time.Second, func() error {
				measureFor(t, writes, 0, 250*time.Millisecond)
				s, err := w.StatusThrough(others[0])
				if err == nil && (s.Leader == slow.ID || harness.InSyncSets(s, slow.ID) > 0) {
					err = errors.New("it still has roles")
				}
				return err
			})
			settled, err := w.StatusThrough(others[0])
			must(t, "status", err)
			after := measureFor(t, writes, 0, duration(30*time.Second)).Latency
			compare(t, name+" on one node: p50 then", millis(after.P50), "ms", "before", millis(before.P50))
			compare(t, name+" on one node: p99 then", millis(after.P99), "ms", "before", millis(before.P99))
			if after.P50 > 2*before.P50 || after.P99 > 2*before.P99 {
				t.Error("writes take more than twice as long")
			}
			if now, err := w.StatusThrough(others[0]); err != nil || now.Version != settled.Version {
				t.Errorf("roles have changed again: %v", err)
			}
			w.WantWarning(others[0], "the network is slow between "+slow.ID)
		})
	}
}

// TestNetworkEqualDelay gives all nodes bad links. They must stay ready, and keep their roles.
func TestNetworkEqualDelay(t *testing.T) {
	for _, tc := range []struct {
		name  string
		shape cable.Shape
		lease string
	}{
		{"round trips of 200 ms", cable.Shape{Delay: 100 * time.Millisecond}, "1s"},
		{"round trips of 400 ms", cable.Shape{Delay: 200 * time.Millisecond}, "3s"},
		{"5 % loss", cable.Shape{Loss: 0.05}, "1s"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx := harness.Within(t, testTimeout)
			w := harness.StartWired(t, ctx, threeNodes, "LEASE_DURATION="+tc.lease)
			before, err := w.Status(ctx)
			must(t, "status", err)
			w.Shape(tc.shape, w.Nodes(), w.Nodes())
			pause(t, ctx, 3*time.Second)
			probes := timing.Load{Rate: 50}
			for _, n := range w.Nodes() {
				probes.Clients = append(probes.Clients, timing.Clients(1, func() error { return w.Ask(n, http.MethodGet, "/readyz") })...)
			}
			result := measureFor(t, probes, 0, duration(30*time.Second))
			w.Network.Mend()
			record(t, tc.name+" on all links: readiness probes, none of which failed", float64(result.Acknowledged), "")
			after, err := w.Status(ctx)
			must(t, "status", err)
			if after.Version != before.Version {
				t.Errorf("the map has changed %d times", after.Version-before.Version)
			}
		})
	}
}

func TestNetworkLostZone(t *testing.T) {
	ctx := harness.Within(t, testTimeout)
	w := harness.StartWired(t, ctx, []string{"a", "b", "c", "a", "a", "b", "b", "c", "c"})
	for _, zone := range []string{"a", "b", "c"} {
		var s *client.Status
		await.NoError(t, "a cluster that survives each zone", func() (err error) {
			if s, err = w.Status(ctx); err == nil && (len(s.Voters) < 5 || len(s.Warnings) > 0) {
				err = fmt.Errorf("the voters are %v, and the warnings %v", s.Voters, s.Warnings)
			}
			return errors.Join(err, w.WaitInSync(ctx))
		})
		var lost, others []*localcluster.Node
		for i, n := range w.Nodes() {
			if s.Nodes[i].Zone == zone {
				lost = append(lost, n)
			} else {
				others = append(others, n)
			}
		}
		w.Shape(cable.Shape{Cut: true}, lost, others)
		timed(t, "one of three zones fails: all keys are served after", servedAgain, func() error { return w.CheckService(others, 6) })
		w.Network.Mend()
	}
}
