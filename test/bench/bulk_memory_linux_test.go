//go:build bench

package bench

import (
	"context"
	"flag"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

var (
	replicas         = flag.Int("replicas", 1, "number of replicas in containers")
	overwrittenShare = flag.Float64("overwritten", 0.2, "share of the keys in containers that are written twice")
	slowShare        = flag.Float64("slow", 0, "share of the writes to containers that are stored in short runs, like those of a slow client; it needs -written-by")
	runKeys          = flag.Int("run-keys", 32, "average number of keys in such a run")
)

// TestMoreDataThanMemory runs each bulk operation once on nodes in small containers, with a cold
// page cache. It fails if a node is killed, or if the data change.
func TestMoreDataThanMemory(t *testing.T) {
	if *slowShare > 0 && *writerDir == "" {
		t.Fatal("-slow needs -written-by with the kvnode of release 0.6.0, whose DBSIZE stores the recent writes. " +
			"Build it with: CGO_ENABLED=0 go run ./test/kit/release/buildnode 0.6.0 DIR/kvnode")
	}
	data := newDataset(10_000_000, 256)
	t.Setenv("CGO_ENABLED", "0") // the containers have no C library
	c := startLimited(t, writer(t))
	c.measure("write", 0, func() {
		c.writeMixed(data, data.Keys)
		data.Overwritten = int(*overwrittenShare * float64(data.Keys))
		c.writeMixed(data, data.Overwritten)
	})
	if *writerDir != "" {
		c.restartAll()
	}
	first := c.Nodes()[0]
	run(t, "docker", "kill", c.containers.name(first.ID))
	must(t, "kill", c.AwaitEnd(c.ctx, 0))
	c.containers.evictFiles()
	record(t, "in containers: restart after kill -9", seconds(func() {
		must(t, "start", c.Restart(c.ctx, 0))
		must(t, "wait", c.WaitInSync(c.ctx))
	}), "s")

	// The backup comes before the moves, which change the layout of the data on disk.
	dir := filepath.Join(t.TempDir(), "backup")
	c.measure("backup", data.Mebibytes(), func() { c.ctl("backup", dir) })
	c.throttle(0)
	added := c.addPaused()
	perNode := data.Mebibytes() * float64(*replicas) / float64(*replicas+1)
	c.measure("join", perNode, func() { c.rebalance(added) })
	c.measure("decommission", perNode, func() { c.decommission(first) })
	c.connect()
	c.checkData(data)
	must(t, "stop", c.StopAll(c.ctx))

	restored := startLimited(t, c.kvnode)
	restored.measure("restore", 0, func() { restored.ctl("restore", dir) })
	restored.checkData(data)
	restored.checkRunning()
}

// limitedCluster is a cluster in containers.
type limitedCluster struct {
	*cluster
	containers containers
}

func startLimited(t *testing.T, kvnode string) limitedCluster {
	t.Helper()
	docker := newContainers(t)
	options := localcluster.Options{Binary: kvnode, Nodes: *replicas, Place: docker.place}
	return limitedCluster{startCluster(t, options), docker}
}

// measure records the time and the memory of a step, and its device reads if it copies stored data.
func (c limitedCluster) measure(name string, copiedMiB float64, step func()) {
	c.t.Helper()
	name = "in containers: " + name
	c.containers.evictFiles()
	pids := c.containers.pids(c.Nodes())
	ctx, stop := context.WithCancel(c.ctx)
	defer stop()
	peak := make(chan float64, 1)
	go func() { peak <- peakMemory(ctx, pids) }()

	readsBefore, sizeBefore := c.containers.deviceReads()
	record(c.t, name, seconds(step), "s")
	reads, size := c.containers.deviceReads()
	stop()
	record(c.t, name+", peak memory", <-peak, "MiB")
	if copiedMiB > 0 {
		record(c.t, name+", device reads", (reads-readsBefore)/copiedMiB, "per MiB")
		c.t.Logf("read %.0f MiB to copy %.0f MiB", size-sizeBefore, copiedMiB)
	}
	c.checkRunning()
}

// writeMixed writes the first count items, the last of them in short runs. A node stores the writes
// of a slow client every 30 seconds. In release 0.6.0, DBSIZE makes the primary store them at once.
func (c *cluster) writeMixed(d harness.Dataset, count int) {
	c.t.Helper()
	fast := count - int(*slowShare*float64(count))
	c.write(d, 0, fast)
	counter := redis.NewClient(&redis.Options{Addr: c.Nodes()[0].RESPAddr, ReadTimeout: time.Minute})
	defer counter.Close()
	step := *runKeys * *partitions
	for first := fast; first < count; first += step {
		c.write(d, first, min(first+step, count))
		must(c.t, "DBSIZE", counter.DBSize(c.ctx).Err())
	}
}
