package e2e

import (
	"encoding/json"
	"net"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestCapacityOfTheMachine compares the figures of a node with what du and df say.
func TestCapacityOfTheMachine(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=2", "ZONE=rack-a")
	n := c.Nodes()[0]
	harness.Ctl(t, ctx, c, "set", "a", "four")
	harness.Ctl(t, ctx, c, "set", "b", "four", "--ttl", "1h")
	await.True(t, "kvctl adds up the partitions", func() bool {
		var status struct{ Usage api.Usage }
		must(t, "decode", json.Unmarshal([]byte(harness.Ctl(t, ctx, c, "status", "-o", "json")), &status))
		return status.Usage == api.Usage{Keys: 2, Expiring: 1, Bytes: 10}
	})
	number := func(pattern, text string) int64 {
		t.Helper()
		found := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if found == nil {
			t.Fatalf("no %s in:\n%s", pattern, text)
		}
		value, err := strconv.ParseInt(found[1], 10, 64)
		must(t, pattern, err)
		return value
	}
	run := func(program string, args ...string) string {
		out, _ := exec.CommandContext(ctx, program, args...).Output() // files may vanish meanwhile
		return string(out)
	}
	var nodes []client.Node
	await.True(t, "the used space is that of du", func() bool {
		must(t, "decode", json.Unmarshal([]byte(harness.Ctl(t, ctx, c, "node", "ls", "-o", "json")), &nodes))
		r, used := nodes[0].Resources, number(`^(\d+)`, run("du", "-sk", n.DataDir+"/kv"))<<10
		return r != nil && r.Disk.UsedBytes > used*9/10 && r.Disk.UsedBytes < used*11/10
	})
	r, total := nodes[0].Resources, number(`\n\S+\s+(\d+)`, run("df", "-Pk", n.DataDir))
	if r.Disk.TotalBytes>>10 != total || r.MemoryBytes < 1<<20 || nodes[0].Zone != "rack-a" || !strings.Contains(run(kvnode, "--version"), r.Version) {
		t.Errorf("df says %d KiB, and the node is %+v with %+v and %+v", total, nodes[0], r, r.Disk)
	}
	plain := redis.NewClient(&redis.Options{Addr: n.RESPAddr, ReadTimeout: 30 * time.Second})
	defer plain.Close()
	info := plain.Info(ctx).Val()
	if _, err := exec.LookPath("redis-cli"); err == nil {
		host, port, _ := net.SplitHostPort(n.RESPAddr)
		info = run("redis-cli", "-h", host, "-p", port, "info")
	}
	if number(`\nuptime_in_seconds:(\d+)`, info) < r.UptimeSeconds || number(`\nused_memory:(\d+)`, info) < 1<<20 || number(`\ntotal_disk:(\d+)`, info) != r.Disk.TotalBytes {
		t.Errorf("the node has %+v, but INFO says:\n%s", r, info)
	}
}

func TestCapacityWarnsBeforeTheDiskIsFull(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 2*time.Minute)
	c := harness.Start(t, ctx, localcluster.Options{Nodes: 1, Dir: t.TempDir(), Env: []string{"PARTITION_COUNT=1"}, OwnDisks: true})
	n := c.Nodes()[0]
	must(t, "wait", c.WaitInSync(ctx))
	if got := harness.Ctl(t, ctx, c, "status"); strings.Contains(got, "filling up") {
		t.Errorf("with an empty disk, the status is:\n%s", got)
	}

	must(t, "fill", n.Disk.Fill(500<<20))
	harness.Ctl(t, ctx, c, "set", "key", "still accepted")
	if got := harness.Ctl(t, ctx, c, "status"); !strings.Contains(got, "MiB LOW") || !strings.Contains(got, "the disk is filling up") {
		t.Errorf("with 500 MiB free, the status is:\n%s", got)
	}
	if free := harness.Metric(t, ctx, n, "kvstore_disk_free_bytes"); free > 510<<20 || free < 400<<20 {
		t.Errorf("with 500 MiB free, the metric is %v", free)
	}
}
