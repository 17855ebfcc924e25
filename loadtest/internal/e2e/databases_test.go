package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// TestCopiesKeepDatabases copies the keys of several databases with a backup, and with exports.
func TestCopiesKeepDatabases(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx, dir := within(t, 3*time.Minute), t.TempDir()
	from := startCluster(t, ctx, 1, "PARTITION_COUNT=2", "REPLICATION_FACTOR=1")
	to := startCluster(t, ctx, 1, "PARTITION_COUNT=3", "REPLICATION_FACTOR=1")
	b := backups{t, ctx, nil}
	format := func(name string, args ...string) string {
		b.run(from, append([]string{"backup", filepath.Join(dir, name)}, args...)...)
		manifest, err := os.ReadFile(filepath.Join(dir, name, "manifest.json"))
		must(t, "read", err)
		return strings.Fields(string(manifest))[2]
	}
	b.run(from, "set", "k", "zero")
	b.run(from, "user", "create", "cache", "--databases", "3,1")
	if keys, users := format("keys"), format("users", "--users"); keys != "1," || users != "2," {
		t.Errorf("with keys only in database 0, the format is %s and with the users %s", keys, users)
	}
	b.run(from, "set", "k", "one", "--db", "1", "--ttl", "1h")
	b.run(from, "set", "object.timer/k", "last", "--db", "15")
	if got := format("all"); got != "2," {
		t.Errorf("a release would restore a backup of format %s", got)
	}
	const want = "0:k=zero,0s 15:object.timer/k=last,0s 1:k=one,1h0m0s"
	expect := func(after, want string) {
		t.Helper()
		if got := allKeysOf(t, ctx, to); got != want {
			t.Errorf("after %s, the cluster has %q, want %q", after, got, want)
		}
	}

	b.run(to, "set", "x", "x", "--db", "9")
	b.refused(to, `"x" in database 9`, "restore", filepath.Join(dir, "all"))
	b.run(to, "del", "x", "--db", "9")
	b.run(to, "restore", filepath.Join(dir, "users"), "--users")
	b.run(to, "restore", filepath.Join(dir, "all"), "--continue")
	expect("the restore", want)
	if out := b.run(to, "user", "ls"); !strings.Contains(out, " 1,3\n") {
		t.Errorf("the restored users are:\n%s", out)
	}

	for _, name := range []string{"all.csv", "all.jsonl"} {
		b.run(to, "del", "k", "--db", "1")
		b.run(from, "export", filepath.Join(dir, name))
		b.refused(to, "would merge", "import", filepath.Join(dir, name), "--db", "2")
		b.run(to, "import", filepath.Join(dir, name))
		expect("the import of "+name, want)
	}
	b.run(from, "export", filepath.Join(dir, "one.csv"), "--db", "1")
	b.run(to, "import", filepath.Join(dir, "one.csv"), "--db", "2")
	expect("the import into another database", want+" 2:k=one,1h0m0s")
}

// allKeysOf returns the keys of all databases, with their values and rough times to live.
func allKeysOf(t *testing.T, ctx context.Context, c *localcluster.Cluster) string {
	var all []string
	for item, err := range clientOf(t, c, 0).Scan(ctx, "", client.ScanOptions{AllDatabases: true}) {
		must(t, "scan", err)
		all = append(all, fmt.Sprintf("%d:%s=%s,%v", item.Database, item.Key, item.Data, item.TTL.Round(20*time.Minute)))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
