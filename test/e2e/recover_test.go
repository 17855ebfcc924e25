package e2e

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// checksumsOf returns the checksum of each file in a directory.
func checksumsOf(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	sums := map[string][sha256.Size]byte{}
	must(t, "read the directory", filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err != nil || info.Size() > 32<<20 { // Badger's sparse files
			return err
		}
		data, err := os.ReadFile(name)
		sums[name] = sha256.Sum256(data)
		return err
	}))
	return sums
}

// recoverNode runs kvnode recover, and checks that its output has the given texts.
func recoverNode(t *testing.T, ctx context.Context, c *localcluster.Cluster, i int, args string, want ...string) {
	t.Helper()
	out, err := c.Recover(ctx, i, strings.Fields(args)...)
	must(t, "recover", err)
	for _, text := range want {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			t.Errorf("%q is missing in:\n%s", text, out)
		}
	}
}

// A cluster with TLS and users loses two of its three nodes.
func TestOneSurvivorIsRecovered(t *testing.T) {
	need.Time(t)
	t.Parallel()
	ctx := harness.Within(t, 3*time.Minute)
	c, token := harness.StartSecure(t, ctx, kvnode)
	survivor := c.Nodes()[2]
	ctl := func(args string) string {
		return harness.Kvctl{Endpoints: []string{survivor.HTTPAddr}, Token: token}.Run(t, ctx, strings.Fields(args)...)
	}
	login := ctl("user create app")
	cl, err := client.New(client.Config{Endpoints: []string{survivor.HTTPAddr}, Token: login, Timeout: time.Minute})
	must(t, "client", err)
	t.Cleanup(cl.Close)
	lockToken := func() uint64 {
		lock, err := cl.Lock(ctx, "job", time.Minute)
		must(t, "lock", err)
		must(t, "unlock", lock.Unlock(ctx))
		return lock.Token
	}
	ctl("cluster wait --for balanced")
	setAll(t, ctx, cl, "key", "before")
	oldToken := lockToken()
	_, err = cl.SetWith(ctx, "brief", []byte("value"), client.SetOptions{TTL: time.Second})
	must(t, "set", err)
	if out, err := c.Recover(ctx, 2, "--yes"); err == nil || !strings.Contains(out, "in use by another process") {
		t.Fatalf("a running node: %s", out)
	}

	must(t, "kill", c.KillAll(ctx))
	before := checksumsOf(t, survivor.DataDir)
	recoverNode(t, ctx, c, 2, "", "partition-3 in sync node-3", "must stay off: node-1,node-2", "Nothing was changed")
	if !maps.Equal(before, checksumsOf(t, survivor.DataDir)) {
		t.Error("the report has changed files")
	}
	recoverNode(t, ctx, c, 2, "--yes", "must stay off: node-1,node-2", "Recovered: node-3")
	for restart := range 2 {
		if restart > 0 {
			must(t, "kill", c.Kill9(ctx, 2))
		}
		must(t, "start", c.Restart(ctx, 2))
		wantAll(t, ctx, cl, "key", "before")
		await.True(t, "a value expires", func() bool { _, err := cl.Get(ctx, "brief"); return errors.Is(err, api.ErrNotFound) })
		status, answer := harness.CallerOf(t, survivor, identity.Login{Token: login}).Do("PUT", kvwire.PathKV+"key0", "refused")
		if status != http.StatusServiceUnavailable || !strings.Contains(answer, "writes need 2 in-sync copies, and it has 1") {
			t.Fatalf("a write with one copy: %d %s", status, answer)
		}
	}

	must(t, "start a lost node", c.StartLost(ctx, 0))
	for i := range 2 {
		must(t, "wipe", c.Wipe(i))
		must(t, "start", c.Restart(ctx, i))
	}
	must(t, "wait", c.WaitInSync(ctx))
	ctl("cluster wait --for balanced")
	setAll(t, ctx, cl, "new", "after")
	wantAll(t, ctx, cl, "key", "before")
	ctl("partition verify --all")
	if got := lockToken(); got>>40 <= oldToken>>40+clusterkit.EpochMargin {
		t.Errorf("the lock token is %d after the recovery, and was %d", got, oldToken)
	}
}

// One survivor was lost earlier than the other, so their maps and their copies differ.
func TestTwoOfFiveAreRecovered(t *testing.T) {
	need.Time(t)
	t.Parallel()
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 5, "PARTITION_COUNT=8")
	cl := harness.ClientOf(t, c, 4)
	ctl := func(args ...string) { harness.Kvctl{Endpoints: c.Endpoints()[4:]}.Run(t, ctx, args...) }
	ctl("cluster", "wait", "--for", "balanced")
	setAll(t, ctx, cl, "key", "old")
	status, err := cl.Status(ctx)
	must(t, "status", err)
	elsewhere := slices.IndexFunc(status.Partitions, func(p client.Partition) bool { return !slices.Contains(p.Members, client.Member{Node: "node-5"}) })
	earlyID := status.Partitions[elsewhere].Primary
	early, err := c.Index(earlyID)
	must(t, "index", err)
	must(t, "kill", c.Kill9(ctx, early))
	must(t, "wait", c.WaitReady(ctx))
	setAll(t, ctx, cl, "key", "new")
	// KillAll ends the others at the same moment, and reports the node that is down.
	if err := c.KillAll(ctx); err == nil || !strings.HasSuffix(err.Error(), "kill "+earlyID+": it is not running") {
		t.Fatalf("kill the others: %v", err)
	}

	recoverNode(t, ctx, c, early, "--yes --survivors node-5,"+earlyID, "Survivors "+earlyID+",node-5")
	recoverNode(t, ctx, c, 4, "--yes --survivors node-5,"+earlyID, "out of sync "+earlyID)
	report, err := clusterkit.PlanRecovery(c.Nodes()[4].DataDir, earlyID, "node-5")
	must(t, "report", err)
	must(t, "start", errors.Join(c.Restart(ctx, early), c.Restart(ctx, 4)))
	want := map[clusterkit.Loss]string{clusterkit.LossPossible: "new", clusterkit.LossLikely: "old"}
	for i := range spreadKeys {
		key := fmt.Sprint("key", i)
		loss := report.Partitions[topology.PartitionOf(report.Config.Hash, key, len(report.Partitions))].Loss
		if got, err := cl.Get(ctx, key); string(got.Data) != want[loss] || err != nil && !errors.Is(err, api.ErrNotFound) {
			t.Errorf("%s is %q, %v, but the loss is %s", key, got.Data, err, loss)
		}
	}
	// The two survivors copy from each other, and are then enough for writes.
	ctl("cluster", "wait", "--for", "balanced")
	setAll(t, ctx, cl, "key", "after")
	ctl("partition", "verify", "--all")
}

// spreadKeys is a number of keys of which every partition has some.
const spreadKeys = 100

// setAll writes spreadKeys keys concurrently. It retries writes of unknown
// outcome.
func setAll(t *testing.T, ctx context.Context, cl *client.Client, key, value string) {
	t.Helper()
	errs := make([]error, spreadKeys)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() {
			for again := true; again; again = errors.Is(errs[i], api.ErrOutcomeUnknown) && ctx.Err() == nil {
				_, errs[i] = cl.Set(ctx, fmt.Sprint(key, i), []byte(value))
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		must(t, "set", err)
	}
}

func wantAll(t *testing.T, ctx context.Context, cl *client.Client, key, value string) {
	t.Helper()
	for i := range spreadKeys {
		if got, err := cl.Get(ctx, fmt.Sprint(key, i)); err != nil || string(got.Data) != value {
			t.Errorf("%s%d is %q, %v, want %q", key, i, got.Data, err, value)
		}
	}
}
