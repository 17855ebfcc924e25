package filefaults

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

func memtableFiles(t *testing.T, n *localcluster.Node) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(n.DataDir, "kv/data/*.mem"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no memtable: %v", n.ID, err)
	}
	return files
}

// The iterator of a slow snapshot keeps the file of a memtable, while the keys in it are deleted
// and their tombstones sink to the lower levels.
func TestCrashDuringASnapshotBringsNoKeyBack(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	binary := gobuild.Program(t, "cmd/kvnode", smallFiles...)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.NewCluster(t, 1, "PARTITION_COUNT=2", "LOG_RETAIN_BYTES=2MiB")
	c.Install(0, binary)
	c.InstallOnNew(binary)
	must(t, "start", c.Restart(ctx, 0))
	must(t, "wait", c.WaitReady(ctx))
	source, cl := c.Nodes()[0], harness.ClientOf(t, c, 0)
	var keys []string
	for i := range 200 {
		keys = append(keys, "{"+rand.Text()+"}") // spread among the long keys
		_, err := cl.Set(ctx, keys[i], bytes.Repeat([]byte(rand.Text()), 2000))
		must(t, "set", err)
	}
	harness.Ctl(t, ctx, c, "partition", "verify", "--all") // moves the keys from the log to the memtable
	harness.Ctl(t, ctx, c, "migration", "throttle", "--bytes-per-second", "64KiB")

	_, err := c.Add()
	must(t, "add a node", err)
	must(t, "start the target", c.Restart(ctx, 1))
	await.True(t, "the snapshot is being sent", func() bool {
		return strings.Contains(harness.Ctl(t, ctx, c, "migration", "ls"), "copying snapshot")
	})
	kept := memtableFiles(t, source)[0]
	writeLongKeys(t, ctx, cl, 2)
	for _, key := range keys {
		must(t, "delete", cl.Delete(ctx, key))
	}
	writeLongKeys(t, ctx, cl, 12)
	must(t, "kill", c.Kill9(ctx, 0))
	if files := memtableFiles(t, source); len(files) < 2 || files[0] != kept {
		t.Fatalf("the snapshot has not kept %s: the files are %s", kept, files)
	}

	must(t, "restart", c.Restart(ctx, 0))
	must(t, "wait", c.WaitReady(ctx))
	writeLongKeys(t, ctx, cl, 12)
	results, err := cl.MGet(ctx, keys...)
	must(t, "read the deleted keys", err)
	for i, r := range results {
		if r.Found {
			t.Fatalf("%s exists again", keys[i])
		}
	}
	log, err := os.ReadFile(source.LogFile)
	must(t, "read the log", err)
	if !bytes.Contains(log, []byte("skipped a memtable")) || bytes.Contains(log, []byte("could not write all its tables")) {
		t.Error("the node has replayed the stale memtable, or reports a failed compaction")
	}
}

// writeLongKeys fills the tables of all partitions.
func writeLongKeys(t *testing.T, ctx context.Context, cl *client.Client, mebibytes int) {
	t.Helper()
	const keyBytes, batchKeys = 4000, 16
	for range mebibytes << 20 / (keyBytes * batchKeys) {
		tag := rand.Text()
		var batch []api.Command
		for i := range batchKeys {
			key := fmt.Appendf(nil, "{%s}%0*d", tag, keyBytes-len(tag), i)
			batch = append(batch, api.Command{Op: api.OpSet, Key: key, Value: []byte("v")})
		}
		_, err := cl.Batch(ctx, batch...)
		must(t, "write long keys", err)
	}
}
