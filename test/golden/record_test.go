package golden

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

var record = flag.Bool("record", false, "let TestRecord write the archives")

// A node that opens an archive first dials the recorded addresses. These ports are below those that
// tests choose from, so it cannot reach a node of another test.
const (
	recordedHTTPPort = 9741
	recordedRaftPort = 9744
)

// TestRecord runs the programs of the last release, and packs what they leave on disk.
func TestRecord(t *testing.T) {
	if !*record {
		t.Skip("only runs with -record")
	}
	t.Run("store", recordStore)
	t.Run("decided", recordDecided)
	t.Run("objects", recordObjects)
	t.Run("db", recordDB)
}

// recording is a cluster of the last release.
type recording struct{ *cluster }

// newRecording prepares a cluster of the last release, and starts no node.
func newRecording(t *testing.T, o localcluster.Options) recording {
	t.Helper()
	oldKvctl := release.Build(t, "cmd/kvctl")
	o.Dir = testdisk.TempDir(t)
	o.HTTPPort = recordedHTTPPort
	o.RaftPort = recordedRaftPort
	c := newCluster(t, o)
	c.kvctl = oldKvctl
	return recording{c}
}

// startApplication starts three nodes of a program in testdata/programs, built with the last release.
func startApplication(t *testing.T, name string) recording {
	t.Helper()
	binary := release.BuildAgainst(t, filepath.Join("testdata", "programs", name, "main.go"))
	c := newRecording(t, localcluster.Options{Binary: binary})
	c.settle()
	return c
}

// settle starts the nodes that are not running, and waits until no partition moves.
func (c recording) settle() {
	c.t.Helper()
	c.startAll()
	must(c.t, "wait", c.WaitEven(c.ctx))
}

// save packs the data directories. No node may be running.
func (c recording) save(name string, expected any) {
	c.t.Helper()
	archive{release.Last(), name}.pack(c.t, c.dir, expected)
}

// saveBackup packs a backup of the running cluster.
func (c recording) saveBackup(name string, expected any, flags ...string) {
	c.t.Helper()
	dir := c.t.TempDir()
	c.ctl(append([]string{"backup", filepath.Join(dir, "backup")}, flags...)...)
	archive{release.Last(), name}.pack(c.t, dir, expected)
}

// load is a set of writers that run until their nodes are killed.
type load struct {
	ctx     context.Context
	cancel  context.CancelFunc
	writers sync.WaitGroup
}

func (c recording) newLoad() *load {
	l := &load{}
	l.ctx, l.cancel = context.WithCancel(c.ctx)
	c.t.Cleanup(l.stop)
	return l
}

// repeat calls write with the numbers from 0 on, until a call fails. It returns after the first
// successful calls, with a counter of them.
func (l *load) repeat(t *testing.T, write func(i int64) error) *atomic.Int64 {
	t.Helper()
	const pace = 10 * time.Millisecond // keeps the archive small
	acknowledged := &atomic.Int64{}
	l.writers.Go(func() {
		for tick := time.Tick(pace); write(acknowledged.Load()) == nil; <-tick {
			acknowledged.Add(1)
		}
	})
	await.True(t, "writes", func() bool { return acknowledged.Load() >= 20 })
	return acknowledged
}

func (l *load) stop() {
	l.cancel()
	l.writers.Wait()
}

func recordObjects(t *testing.T) {
	c := startApplication(t, "bank")
	data := &bankData{Membership: c.membership(), Balances: map[string]int{}}
	c.checkBank(data)
	c.ctl("set", kvwire.TimersPausedKey, "1")
	// The nodes notice the pause after a moment.
	await.True(t, "stored timers", func() bool {
		c.transfer(data)
		return c.countKeys(api.TimerPrefix) >= 3*bankAccounts
	})
	c.saveBackup("objects-backup", data)
	must(t, "kill", c.KillAll(c.ctx))
	c.save("objects-killed", data)
}

func recordDB(t *testing.T) {
	c := startApplication(t, "db")
	data := &dbData{Membership: c.membership(), Items: map[string]string{}}
	c.growItems(data)
	c.growItems(data)
	must(t, "stop", c.StopAll(c.ctx))
	c.save("db-stopped", data)

	c.settle()
	must(t, "stop", c.Stop(c.ctx, 2))
	c.growItems(data)
	l := c.newLoad()
	written := l.repeat(t, func(i int64) error {
		key := fmt.Sprint("load-", i)
		_, err := c.tryRequest(l.ctx, c.Nodes()[0], http.MethodPut, "/items/"+key, key)
		return err
	})
	must(t, "kill", c.Kill9(c.ctx, 0))
	must(t, "kill", c.Kill9(c.ctx, 1))
	l.stop()
	for i := range written.Load() {
		key := fmt.Sprint("load-", i)
		data.Items[key] = harness.Fingerprint([]byte(key))
	}
	c.save("db-killed", data)
}
