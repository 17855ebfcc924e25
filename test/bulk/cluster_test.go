package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// cluster is a running cluster. Its methods fail the test after an error.
type cluster struct {
	*localcluster.Cluster
	t      *testing.T
	ctx    context.Context
	client *client.Client
	// operator sends HTTP requests with the join token, if there is one.
	operator *http.Client
	// kvnode is the program of the nodes that join. kvctl is the start of a command line.
	kvnode string
	kvctl  []string
}

// startCluster starts an empty cluster in which each of the first nodes holds all partitions.
func startCluster(t *testing.T, o localcluster.Options) *cluster {
	t.Helper()
	c := &cluster{
		t:      t,
		ctx:    harness.Within(t, testTimeout),
		kvnode: program(t, "kvnode"),
		kvctl:  []string{"env", "KVCTL_TOKEN=", "JOIN_TOKEN=" + o.JoinToken, program(t, "kvctl")},
	}
	o.Binary = cmp.Or(o.Binary, c.kvnode)
	o.Dir = t.TempDir()
	o.Env = append(o.Env, fmt.Sprint("PARTITION_COUNT=", *partitions), fmt.Sprint("REPLICATION_FACTOR=", o.Nodes))
	o.Env = append(o.Env, strings.Fields(*nodeEnv)...)
	var err error
	c.Cluster, err = localcluster.Start(c.ctx, o)
	must(t, "start", err)
	t.Cleanup(func() {
		c.Close()
		harness.LogIfFailed(t, c.Cluster)
	})
	must(t, "wait", c.WaitEven(c.ctx))
	transport := new(http.Transport)
	_, err = identity.Login{JoinToken: o.JoinToken}.Prepare(transport)
	must(t, "log in", err)
	c.operator = &http.Client{Transport: transport}
	c.connect()
	return c
}

// connect creates a client for the present nodes.
func (c *cluster) connect() {
	c.t.Helper()
	var err error
	c.client, err = client.New(client.Config{Endpoints: c.Endpoints(), Timeout: time.Minute})
	must(c.t, "client", err)
	c.t.Cleanup(c.client.Close)
}

// startFilled starts a cluster that has a dataset on its disks.
func startFilled(t *testing.T, o localcluster.Options, d dataset) *cluster {
	t.Helper()
	o.Binary = cmp.Or(o.Binary, writer(t))
	c := startCluster(t, o)
	took := seconds(func() { c.write(d, 0, d.keys) })
	t.Logf("wrote %d values of %d B to %d partitions in %.1f s", d.keys, d.valueBytes, *partitions, took)
	c.restartAll()
	if *figures {
		c.storeWrites()
	}
	return c
}

// storeWrites makes all replicas store their recent writes, as a verification does. They would
// otherwise do so during a measurement.
func (c *cluster) storeWrites() {
	c.t.Helper()
	c.throttle(0)
	c.ctl("partition", "verify", "--all")
	c.ctl("migration", "throttle", "--reset")
}

// restartAll restarts the nodes with the program to measure.
func (c *cluster) restartAll() {
	c.t.Helper()
	must(c.t, "stop", c.StopAll(c.ctx))
	syscall.Sync()
	for i := range c.Nodes() {
		c.Install(i, c.kvnode)
		must(c.t, "start", c.Restart(c.ctx, i))
	}
	must(c.t, "wait", c.WaitEven(c.ctx))
}

// ctl runs kvctl.
func (c *cluster) ctl(args ...string) {
	c.t.Helper()
	common := []string{"--endpoints", strings.Join(c.Endpoints(), ","), "--timeout", stepTimeout.String()}
	run(c.t, c.kvctl[0], slices.Concat(c.kvctl[1:], args, common)...)
}

// throttle sets the rate limit of copies. 0 removes it.
func (c *cluster) throttle(bytesPerSecond int) {
	c.t.Helper()
	c.ctl("migration", "throttle", "--bytes-per-second", strconv.Itoa(bytesPerSecond))
}

// addPaused pauses moves and adds a node, so that the start of its process is not measured.
func (c *cluster) addPaused() *localcluster.Node {
	c.t.Helper()
	c.ctl("migration", "pause")
	i, err := c.Add()
	must(c.t, "add a node", err)
	c.Install(i, c.kvnode)
	must(c.t, "start", c.Restart(c.ctx, i))
	must(c.t, "wait", c.WaitReady(c.ctx))
	return c.Nodes()[i]
}

// resume resumes moves. It does not use kvctl, whose start would count towards their time.
func (c *cluster) resume() {
	c.t.Helper()
	c.request(http.MethodPost, c.Nodes()[0], "/moves/resume")
}

// rebalance resumes moves, and waits until a new node has its share of the replicas.
func (c *cluster) rebalance(added *localcluster.Node) {
	c.t.Helper()
	c.resume()
	c.await("the first move", func() bool { return c.replicasOn(added) > 0 })
	c.await("the last move", func() bool {
		var stats struct{ Moving int }
		must(c.t, "decode", json.Unmarshal(c.request(http.MethodGet, added, "/partitions/stats"), &stats))
		return stats.Moving == 0
	})
}

// drain moves all partitions of a node away, and returns the seconds until it holds none.
// Moves must be paused.
func (c *cluster) drain(n *localcluster.Node) float64 {
	c.t.Helper()
	c.ctl("node", "drain", n.ID)
	return seconds(func() {
		c.resume()
		c.await("the drain", func() bool { return c.replicasOn(n) == 0 })
	})
}

// decommission removes a node, and waits until its process has ended.
func (c *cluster) decommission(n *localcluster.Node) {
	c.t.Helper()
	c.ctl("node", "decommission", n.ID, "--wait", stepTimeout.String())
	must(c.t, "leave", c.Left(c.ctx, slices.Index(c.Nodes(), n)))
}

// await waits for a condition. It polls slowly enough not to disturb a measurement.
func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, stepTimeout)
	defer cancel()
	for !condition() {
		c.checkRunning()
		must(c.t, "wait for "+what, sleep.For(ctx, 50*time.Millisecond))
	}
}

func (c *cluster) checkRunning() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if !n.Running() && !n.HasLeft() {
			c.t.Fatalf("%s has ended, or was killed", n.ID)
		}
	}
}
