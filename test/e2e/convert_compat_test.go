//go:build compat

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// oldCluster is a cluster that a release has created.
type oldCluster struct {
	*localcluster.Cluster
	t    *testing.T
	ctx  context.Context
	old  string
	data dataset
}

// fullStop ends all nodes of a cluster.
type fullStop func(*localcluster.Cluster, context.Context) error

var fullStops = map[string]fullStop{
	"SIGTERM": (*localcluster.Cluster).StopAll,
	"SIGKILL": (*localcluster.Cluster).KillAll,
}

// startOld starts release 0.0.1, and stores keys.
func startOld(t *testing.T, c *localcluster.Cluster) *oldCluster {
	t.Helper()
	return startFilled(t, c, release.Build(t, release.Protocol0, "cmd/kvnode"))
}

// startFilled starts a kvnode of any release, and stores keys.
func startFilled(t *testing.T, c *localcluster.Cluster, binary string) *oldCluster {
	t.Helper()
	o := &oldCluster{Cluster: c, t: t, old: binary, ctx: harness.Within(t, 4*time.Minute), data: dataset{}}
	o.startAll(o.old)
	o.grow()
	return o
}

func (o *oldCluster) start(i int, binary string) error {
	o.Install(i, binary)
	return o.Restart(o.ctx, i)
}

// startAll starts the nodes that are not running.
func (o *oldCluster) startAll(binary string) {
	o.t.Helper()
	for i, n := range o.Nodes() {
		if !n.Running() {
			must(o.t, "start", o.start(i, binary))
		}
	}
	must(o.t, "wait", o.WaitInSync(harness.Within(o.t, time.Minute)))
}

// refuses starts a node, which must end with the reason.
func (o *oldCluster) refuses(i int, binary string, reasons ...string) {
	o.t.Helper()
	_ = o.start(i, binary) // the node ends before or after it answers
	must(o.t, "wait for the end", o.AwaitEnd(harness.Within(o.t, time.Minute), i))
	log := o.Nodes()[i].LogTail()
	if !slices.ContainsFunc(reasons, func(reason string) bool { return strings.Contains(lastLine(log), reason) }) {
		o.t.Fatalf("the node has not ended with one of %q:\n%s", reasons, log)
	}
}

// grow stores keys through a Redis client, because the old release has another JSON.
func (o *oldCluster) grow() {
	o.t.Helper()
	rdb, cl, prefix := redisOf(o.t, o.Cluster), harness.ClientOf(o.t, o.Cluster, 0), fmt.Sprint(datasetPrefix, len(o.data), "/\x00\xff")
	// The old store splits the last two sizes, and today's has a value log from 64 bytes on.
	for i, size := range []int{0, 1, 63, 64, 65, 300, 5000, 70_000, largestOldValue - 30, largestOldValue - 29, largestOldValue} {
		key, ttl, began := fmt.Sprint(prefix, i), time.Duration(i%3)*time.Hour, time.Now()
		stored := datum{value: bytes.Repeat(fmt.Appendf(nil, "<value %d>", len(o.data)), size/8+1)[:size]}
		await.NoError(o.t, "a write", func() error {
			// No pipeline: the client would repeat its refused commands after the others.
			return errors.Join(
				rdb.Set(o.ctx, key, "overwritten", time.Minute).Err(),
				rdb.Set(o.ctx, key, stored.value, ttl).Err(),
				rdb.Set(o.ctx, key+"expired", "gone", time.Millisecond).Err(),
				rdb.Set(o.ctx, key+"deleted", "gone", 0).Err(),
				rdb.Del(o.ctx, key+"deleted").Err(),
			)
		})
		got, err := cl.Get(o.ctx, key)
		must(o.t, "get", err)
		if stored.version = got.Version; ttl > 0 {
			stored.earliest, stored.latest = began.Add(ttl), time.Now().Add(ttl)
		}
		o.data[key] = stored
	}
}

// check checks the data on all copies, and that no damage was found or repaired.
func (o *oldCluster) check() {
	o.t.Helper()
	o.data.check(o.t, o.ctx, harness.ClientOf(o.t, o.Cluster, 0))
	harness.Ctl(o.t, o.ctx, o.Cluster, "cluster", "wait", "--for", "balanced")
	harness.Ctl(o.t, o.ctx, o.Cluster, "partition", "verify", "--all")
	if o.logged("old data of a partition are damaged")+o.logged("earlier state") > 0 {
		o.t.Error("a node has reported damage or a reset disk")
	}
}

func (o *oldCluster) logged(text string) (count int) {
	for _, n := range o.Nodes() {
		log, err := os.ReadFile(n.LogFile)
		must(o.t, "read the log", err)
		count += bytes.Count(log, []byte(text))
	}
	return count
}

func (o *oldCluster) membership() string {
	return (&deployment{t: o.t, ctx: o.ctx, owner: harness.ClientOf(o.t, o.Cluster, 0)}).membership()
}

func TestCompatProtocol0IsConverted(t *testing.T) {
	t.Parallel()
	for name, stop := range fullStops {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eager := release.EditedNode(t, release.Protocol0)
			o := startOld(t, harness.NewCluster(t, 3, "PARTITION_COUNT=4", "LOG_RETAIN_BYTES=1"))
			// The first keys get into tables, and one node has a Raft snapshot.
			must(t, "stop", o.StopAll(o.ctx))
			must(t, "start", o.start(0, eager))
			o.startAll(o.old)
			await.True(t, "a Raft snapshot", func() bool {
				found, err := filepath.Glob(filepath.Join(o.Nodes()[0].DataDir, "raft", "snapshots", "*[0-9]"))
				return err == nil && len(found) > 0
			})
			members := o.membership()
			o.grow()
			must(t, "stop", stop(o.Cluster, o.ctx))

			o.startAll(kvnode)
			o.check()
			if got := o.membership(); got != members {
				t.Errorf("the cluster was\n%sand is now\n%s", members, got)
			}
			harness.Join(t, o.ctx, o.Cluster)
			o.data.grow(t, o.ctx, harness.ClientOf(t, o.Cluster, 3))
			must(t, "kill", o.KillAll(o.ctx))
			o.startAll(kvnode)
			o.check()
			if got := o.logged("converted the store"); got != 3 {
				t.Errorf("%d conversions, want one on each old node", got)
			}
		})
	}
}

func TestCompatProtocol0NeverRunsBesideToday(t *testing.T) {
	t.Parallel()
	o := startOld(t, harness.NewCluster(t, 3, "PARTITION_COUNT=2"))
	must(t, "stop", o.Stop(o.ctx, 0))
	before := filesIn(t, o.Nodes()[0].DataDir)
	o.refuses(0, kvnode, "stop all nodes")
	if !maps.Equal(before, filesIn(t, o.Nodes()[0].DataDir)) {
		t.Error("the refused node has changed its directory")
	}

	// One node is converted, and the others return with the old program and go on without it.
	must(t, "stop", o.StopAll(o.ctx))
	starts := o.logged("node is listening")
	must(t, "start", o.start(0, kvnode))
	await.True(t, "the conversion", func() bool { return o.logged("node is listening") > starts })
	must(t, "start", o.start(1, o.old))
	must(t, "wait for the end", o.AwaitEnd(o.ctx, 0))
	must(t, "start", o.start(2, o.old))
	must(t, "wait", o.WaitReady(o.ctx))
	o.grow()
	empty, err := o.Add()
	must(t, "add", err)
	o.refuses(empty, kvnode, "stop all nodes")
	must(t, "wipe", o.Wipe(empty))

	// Now the old program is the one that stays outside, with and without data.
	must(t, "kill", o.Kill9(o.ctx, 1))
	must(t, "kill", o.Kill9(o.ctx, 2))
	must(t, "start", o.start(0, kvnode))
	must(t, "start", o.start(1, kvnode))
	must(t, "wait", o.WaitReady(o.ctx))
	o.refuses(empty, o.old, "start the newer program")
	must(t, "start", o.start(2, o.old))
	await.True(t, "the refusal of the old node", func() bool { return o.logged("start the program that its other nodes run") > 0 })
	o.data.grow(t, o.ctx, harness.ClientOf(t, o.Cluster, 0))
	must(t, "kill", o.Kill9(o.ctx, 2))
	o.startAll(kvnode)
	o.check()
}

// Each release marks the large values of the other one as damaged, and then gives up.
func TestCompatProtocol0AfterTheWrongProgram(t *testing.T) {
	t.Parallel()
	wrong := release.Build(t, release.Protocol1, "cmd/kvnode")
	o := startOld(t, harness.NewCluster(t, 1, "PARTITION_COUNT=2"))
	o.flush()
	o.refuses(0, wrong, "wal: corrupt")
	o.startAll(kvnode)
	o.check()
	must(t, "stop", o.StopAll(o.ctx))
	o.refuses(0, o.old, "has format")
	// In a larger cluster, the format stays 1 until the last node is converted.
	file := filepath.Join(o.Nodes()[0].DataDir, "clusterkit.json")
	id, err := os.ReadFile(file)
	must(t, "read", err)
	must(t, "write", os.WriteFile(file, regexp.MustCompile(`("format": ?)\d+`).ReplaceAll(id, []byte("${1}1")), 0o600))
	for try := 0; try < 10 && o.logged("the rest of key") == 0; try++ { // the mark races with the end
		o.refuses(0, o.old, "wal: corrupt")
	}
	o.startAll(kvnode)
	o.check()
}

// flush stops the only node when it has all keys in tables.
func (o *oldCluster) flush() {
	o.t.Helper()
	for {
		must(o.t, "stop", o.StopAll(o.ctx))
		if name, _ := o.tableWith(fmt.Sprintf("<value %d>", len(o.data)-1)); name != "" {
			return
		}
		o.startAll(o.old)
	}
}

func (o *oldCluster) tableWith(text string) (name string, content []byte) {
	tables, err := filepath.Glob(filepath.Join(o.Nodes()[0].DataDir, "kv", "data", "*.sst"))
	must(o.t, "list", err)
	for _, name := range tables {
		if b, err := os.ReadFile(name); err == nil && bytes.Contains(b, []byte(text)) {
			return name, b
		}
	}
	return "", nil
}

func TestCompatProtocol0DamageNeitherSpreadsNorHides(t *testing.T) {
	t.Parallel()
	o := startOld(t, harness.NewCluster(t, 1, "PARTITION_COUNT=1"))
	o.flush()
	name, table := o.tableWith("<value 5>")
	must(t, "damage", os.WriteFile(name, bytes.Replace(table, []byte("<value 5>"), []byte("<valve 5>"), 1), 0o600))
	o.startAll(kvnode)
	cl := harness.ClientOf(t, o.Cluster, 0)
	for key, want := range o.data { // the converted WAL repairs the damaged value
		if got, err := cl.Get(o.ctx, key); err != nil || !bytes.Equal(got.Data, want.value) {
			t.Errorf("%q is %.20q, %v", key, got.Data, err)
		}
	}
	_, err := os.Stat(filepath.Join(o.Nodes()[0].DataDir, "kv", "damaged-d6d9e75", filepath.Base(name)))
	must(t, "the old table is kept", err)
}

func TestCompatProtocol0Application(t *testing.T) {
	t.Parallel()
	old := release.BuildAgainst(t, release.Protocol0, "testdata/member/main.go")
	today := gobuild.Program(t, testdata+"member")
	for name, stop := range fullStops {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &oldCluster{Cluster: harness.NewCluster(t, 3), t: t, ctx: harness.Within(t, 2*time.Minute)}
			call := func(i int, method, path string) string {
				return harness.Request(t, o.ctx, method, "http://"+o.Nodes()[i].HTTPAddr+path, nil).Body
			}
			o.startAll(old)
			for i := range 64 {
				await.True(t, "a write of metadata", func() bool { return call(0, http.MethodPost, fmt.Sprint("/set/", i)) == "<nil>" })
			}
			// Today's limit is higher, but this entry must stay refused.
			await.True(t, "the limit", func() bool { return strings.Contains(call(0, http.MethodPost, "/set/64"), "delete one first") })
			await.True(t, "all metadata", func() bool { return strings.Contains(call(0, http.MethodGet, "/state"), "64 entries") })
			before, emptied := call(0, http.MethodGet, "/state"), o.logged("starts empty")
			must(t, "stop", stop(o.Cluster, o.ctx))
			o.startAll(today)
			for i := range o.Nodes() {
				if got := call(i, http.MethodGet, "/state"); got != before {
					t.Errorf("the state was\n%sand is now\n%s", before, got)
				}
			}
			if again := o.logged("starts empty") - emptied; again > 0 || emptied == 0 {
				t.Errorf("%d partitions started empty at first, and %d after the upgrade", emptied, again)
			}
		})
	}
}
