package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/disk"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// wantCapacity waits until the status, INFO and the metrics all show a usage.
func wantCapacity(t *testing.T, ctx context.Context, c *localcluster.Cluster, when string, want api.Usage) {
	t.Helper()
	overRedis := plainRedis(t, redis.Options{Addr: c.Nodes()[0].RESPAddr})
	line := fmt.Sprintf("db0:keys=%d,expires=%d,avg_ttl=0", want.Keys, want.Expiring)
	// After 30 seconds the writes are in the storage, which would hide a wrong count of recent ones.
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	until(t, ctx, fmt.Sprintf("the figures are %+v %s", want, when), func() bool {
		var status struct{ Usage api.Usage }
		out, _ := exec.CommandContext(ctx, kvctl, "status", "-o", "json", "--endpoints", c.Nodes()[0].HTTPAddr).Output() // also if it is unhealthy
		var keys, bytes float64
		for _, n := range c.Nodes() {
			k, _ := sumOf(ctx, n, "kvstore_partition_keys") // a node without primaries has none
			b, _ := sumOf(ctx, n, "kvstore_partition_bytes")
			keys, bytes = keys+k, bytes+b
		}
		info := overRedis.Info(ctx).Val()
		return json.Unmarshal(out, &status) == nil && status.Usage == want && keys == float64(want.Keys) && bytes == float64(want.Bytes) &&
			strings.Contains(info, line) && strings.Contains(info, fmt.Sprintf("data_bytes:%d\r", want.Bytes))
	})
}

func TestCapacityFollowsTheData(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3, "PARTITION_COUNT=8", "ZONE=rack-a")
	balanced(t, ctx, c)
	overRedis := plainRedis(t, redis.Options{Addr: c.Nodes()[0].RESPAddr})
	each := func(from, to int, command func(p redis.Pipeliner, key string)) {
		t.Helper()
		untilExecuted(t, ctx, "write", func() error {
			_, err := overRedis.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := from; i < to; i++ {
					command(p, fmt.Sprintf("key%03d", i))
				}
				return nil
			})
			return err
		})
	}
	each(0, 300, func(p redis.Pipeliner, key string) { p.Set(ctx, key, "four", 0) })
	wantCapacity(t, ctx, c, "after writes", api.Usage{Keys: 300, Bytes: 3000})

	// Two thirds of the requests were forwarded, and count once.
	for i, n := range c.Nodes() {
		if got := counted(t, ctx, n, "kvstore_client_requests_total"); i == 0 && got < 300 || i > 0 && got != 0 {
			t.Errorf("%s counts %v requests of clients", n.ID, got)
		}
	}

	must(t, "store the writes", overRedis.DBSize(ctx).Err())
	each(0, 100, func(p redis.Pipeliner, key string) { p.Set(ctx, key, strings.Repeat("v", 104), time.Hour) })
	each(250, 350, func(p redis.Pipeliner, key string) { p.Del(ctx, key) })
	cl, err := client.New(client.Config{Endpoints: c.Endpoints(), RequestIDs: client.OnAllWrites})
	must(t, "client", err)
	defer cl.Close()
	_, err = cl.Set(ctx, "key249", []byte("four")) // the cluster remembers the answer in a key of its own
	must(t, "set", err)
	wantCapacity(t, ctx, c, "after overwrites and deletions", api.Usage{Keys: 250, Expiring: 100, Bytes: 12500})

	each(0, 10, func(p redis.Pipeliner, key string) { p.PExpire(ctx, key, time.Millisecond) })
	until(t, ctx, "the keys have expired", func() bool { return overRedis.DBSize(ctx).Val() == 240 })
	left := api.Usage{Keys: 240, Expiring: 90, Bytes: 11400}
	wantCapacity(t, ctx, c, "after expiry", left)
	checkNodeFigures(t, ctx, c)

	must(t, "kill", c.KillAll(ctx))
	for i := range c.Nodes() {
		must(t, "restart", c.Restart(ctx, i))
	}
	wantCapacity(t, ctx, c, "after a crash of all nodes", left)
	join(t, ctx, c)
	balanced(t, ctx, c)
	wantCapacity(t, ctx, c, "after moves", left)
}

// checkNodeFigures compares the figures of the first node with what du and df say.
func checkNodeFigures(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	n := c.Nodes()[0]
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
	until(t, ctx, "the used space is that of du", func() bool {
		must(t, "decode", json.Unmarshal([]byte(ctl(t, ctx, c, "node", "ls", "-o", "json")), &nodes))
		r, used := nodes[0].Resources, number(`^(\d+)`, run("du", "-sk", n.DataDir+"/kv"))<<10
		return r != nil && r.Disk.UsedBytes > used*9/10 && r.Disk.UsedBytes < used*11/10
	})
	r, total := nodes[0].Resources, number(`\n\S+\s+(\d+)`, run("df", "-Pk", n.DataDir))
	if r.Disk.TotalBytes>>10 != total || r.MemoryBytes < 1<<20 || nodes[0].Zone != "rack-a" || !strings.Contains(run(kvnode, "--version"), r.Version) {
		t.Errorf("df says %d KiB, and the node is %+v with %+v and %+v", total, nodes[0], r, r.Disk)
	}
	info := plainRedis(t, redis.Options{Addr: n.RESPAddr}).Info(ctx).Val()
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
	short.Skip(t)
	ctx := within(t, 2*time.Minute)
	if why := disk.Lacks(ctx); why != "" {
		t.Skip(why)
	}
	const size = 1 << 30
	d, err := disk.New(ctx, filepath.Join(t.TempDir(), "disk"), disk.ImageDir(t.TempDir(), size), size)
	must(t, "create a disk", err)
	t.Cleanup(func() { must(t, "remove the disk", d.Close()) })
	c := newCluster(t, 1, "REPLICATION_FACTOR=1", "PARTITION_COUNT=1")
	n := c.Nodes()[0]
	n.DataDir = filepath.Join(d.Dir, "node")
	must(t, "start", n.Start(ctx))
	must(t, "wait", c.WaitInSync(ctx))
	if got := ctl(t, ctx, c, "status"); strings.Contains(got, "filling up") {
		t.Errorf("with an empty disk, the status is:\n%s", got)
	}

	must(t, "fill", d.Fill(500<<20))
	ctl(t, ctx, c, "set", "key", "still accepted")
	if got := ctl(t, ctx, c, "status"); !strings.Contains(got, "MiB LOW") || !strings.Contains(got, "the disk is filling up") {
		t.Errorf("with 500 MiB free, the status is:\n%s", got)
	}
	if free := counted(t, ctx, n, "kvstore_disk_free_bytes"); free > 510<<20 || free < 400<<20 {
		t.Errorf("with 500 MiB free, the metric is %v", free)
	}
}

// TestCapacityWithoutAMajority looks at a cluster with users through one node, while the others
// accept connections and never answer.
func TestCapacityWithoutAMajority(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	c, joinToken := startSecure(t, ctx, kvnode)
	run := func(env string, args ...string) string {
		cmd := exec.CommandContext(ctx, kvctl, append([]string{"--endpoints", c.Nodes()[0].HTTPAddr}, args...)...)
		cmd.Env = []string{env}
		out, _ := cmd.CombinedOutput() // the cluster is unhealthy
		return strings.Join(strings.Fields(string(out)), " ")
	}
	token := run("JOIN_TOKEN="+joinToken, "user", "create", "ann", "--role", "read-only")
	token = regexp.MustCompile(`\S+\.\S{20,}`).FindString(token)

	// Each node gets a third of the requests, and forwards most of them.
	const keys = 120
	for i, n := range c.Nodes() {
		owner := callerOf(t, n, identity.Login{JoinToken: joinToken})
		for key := i; key < keys; key += 3 {
			until(t, ctx, "a key is written", func() bool {
				status, _ := owner.do("PUT", fmt.Sprintf("%sk%03d", api.PathKV, key), "v")
				return status < 300
			})
		}
	}
	page := browser(t, ctx, "https://"+c.Nodes()[0].HTTPAddr)
	sees(t, page, "#login[open]", "This cluster has users")
	must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), token), chromedp.Click(chromedp.CSS("#login .do"))))
	sees(t, page, "#total", "120 keys, 600")
	sees(t, page, "#node-node-2 dl", "free of")
	sees(t, page, "#seen-by", "in the whole cluster")
	if count(t, page, "#partitions tbody tr") != 4 || count(t, page, "#requests text.value") < 2 || count(t, page, "#latencies text.time") < 2 {
		t.Error("the page lacks partitions, or labels of the axes")
	}
	press(t, page, "#find button[value=prefix]")
	until(t, ctx, "the first page is full", func() bool { return count(t, page, "#found tbody tr") == 100 })
	press(t, page, "#found button")
	until(t, ctx, "all keys are listed", func() bool { return count(t, page, "#found tbody tr") == keys })

	viewer := callerOf(t, c.Nodes()[0], identity.Login{Token: token})
	until(t, ctx, "the history has the requests to all nodes", func() bool {
		var hour api.History
		_, body := viewer.do("GET", api.PathHistory+"?cluster=true", "")
		must(t, "decode", json.Unmarshal([]byte(body), &hour))
		requests := uint64(0)
		for _, s := range hour.Samples {
			requests += s.Requests - s.Errors
		}
		if requests > keys*3/2 { // the console has added a few scans
			t.Fatalf("%d writes count as %d requests", keys, requests)
		}
		return requests >= keys
	})

	must(t, "pause", c.Pause(1))
	must(t, "pause", c.Pause(2))
	sees(t, page, "#summary", "no answer from node-2, node-3; the nodes have elected no leader")
	sees(t, page, "#node-node-1 p", "up")
	sees(t, page, "#node-node-3", "DOES NOT ANSWER")
	sees(t, page, "#node-node-3 dl", "unknown")
	picture(t, page, "console-minority.png")
	down := regexp.MustCompile(`node-1 \S+ yes .* node-2 \S+ NO .* node-3 \S+ NO .* 1 of 3 nodes answer`)
	if got := run("KVCTL_TOKEN="+token, "status"); !down.MatchString(got) {
		t.Errorf("the status is: %s", got)
	}

	const rollCall = "1 of 3 voters answer (node-1), which is no majority. No answer from node-2, node-3"
	sees(t, page, "#warnings", rollCall)
	until(t, ctx, "a refused read names the voters", func() bool {
		_, body := viewer.do("GET", api.PathScan, "")
		return strings.Contains(body, rollCall)
	})

	// After a restart, the survivor has no map.
	must(t, "kill", c.Kill9(ctx, 0))
	must(t, "restart", c.Restart(ctx, 0))
	sees(t, page, "#trouble", rollCall)
	for _, login := range []string{"JOIN_TOKEN=" + joinToken, "KVCTL_TOKEN=" + token} {
		until(t, ctx, "kvctl names the node that answers", func() bool { return strings.Contains(run(login, "status", "--timeout", "1s"), rollCall) })
	}
}
