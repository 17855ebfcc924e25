//go:build bench

package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

var (
	keyCount   = flag.Int("keys", 0, "bulk: number of keys (default: depends on the benchmark)")
	valueBytes = flag.Int("value-bytes", 0, "bulk: size of the values (default: depends on the benchmark)")
	partitions = flag.Int("partitions", 16, "bulk: number of partitions")
	writerDir  = flag.String("written-by", "", "bulk: absolute directory of the kvnode that writes the data (default: the measured one)")
)

// stepTimeout limits each wait for the cluster.
const stepTimeout = 20 * time.Minute

// newDataset returns a dataset of the given size, unless the flags choose another.
func newDataset(keys, size int) harness.Dataset {
	return harness.Dataset{Keys: cmp.Or(*keyCount, keys), ValueBytes: cmp.Or(*valueBytes, size)}
}

// datasetOfBytes is like newDataset, for a total size.
func datasetOfBytes(total, size int) harness.Dataset {
	size = cmp.Or(*valueBytes, size)
	return newDataset(total/(harness.DatasetKeyBytes+size), size)
}

// writer returns the path of the kvnode that writes the data.
func writer(t *testing.T) string {
	t.Helper()
	if *writerDir != "" {
		return filepath.Join(*writerDir, "kvnode")
	}
	return harness.Program(t, "kvnode")
}

// run runs a program that must succeed, and returns its output. It also works during a cleanup.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), stepTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// cluster has the steps of the benchmarks with bulk data. Its methods fail the test after an error.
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
		kvnode: harness.Program(t, "kvnode"),
		kvctl:  []string{"env", "KVCTL_TOKEN=", "JOIN_TOKEN=" + o.JoinToken, harness.Program(t, "kvctl")},
	}
	o.Env = append(o.Env, fmt.Sprint("PARTITION_COUNT=", *partitions), fmt.Sprint("REPLICATION_FACTOR=", o.Nodes))
	c.Cluster = harness.Start(t, c.ctx, o)
	must(t, "wait", c.WaitEven(c.ctx))
	transport := new(http.Transport)
	_, err := identity.Login{JoinToken: o.JoinToken}.Prepare(transport)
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
func startFilled(t *testing.T, o localcluster.Options, d harness.Dataset) *cluster {
	t.Helper()
	o.Binary = cmp.Or(o.Binary, writer(t))
	c := startCluster(t, o)
	took := seconds(func() { c.write(d, 0, d.Keys) })
	t.Logf("wrote %d values of %d B to %d partitions in %.1f s", d.Keys, d.ValueBytes, *partitions, took)
	c.restartAll()
	c.storeWrites()
	return c
}

// write stores the items of a dataset from first to before end.
func (c *cluster) write(d harness.Dataset, first, end int) {
	c.t.Helper()
	d.Write(c.t, c.ctx, c.client, *partitions, first, end)
}

// checkData fails the benchmark unless the cluster has exactly the items of the dataset.
func (c *cluster) checkData(d harness.Dataset) {
	c.t.Helper()
	d.Check(c.t, c.ctx, c.client)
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
