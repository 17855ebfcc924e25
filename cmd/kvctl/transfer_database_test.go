package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// TestCopiesKeepDatabases copies the keys of several databases with a backup, and with exports.
func TestCopiesKeepDatabases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		from := operatorOf(t, kvtest.New(t, singleNode(2)))
		to := operatorOf(t, kvtest.New(t, singleNode(3)))
		format := func(name string, args ...string) string {
			from.run(append([]string{"backup", filepath.Join(dir, name)}, args...)...)
			manifest, err := os.ReadFile(filepath.Join(dir, name, "manifest.json"))
			must(t, "read", err)
			return strings.Fields(string(manifest))[2]
		}
		from.run("set", "k", "zero")
		from.run("user", "create", "cache", "--databases", "3,1")
		if keys, users := format("keys"), format("users", "--users"); keys != "1," || users != "2," {
			t.Errorf("with keys only in database 0, the format is %s and with the users %s", keys, users)
		}
		from.run("set", "k", "one", "--db", "1", "--ttl", "1h")
		from.run("set", "object.timer/k", "last", "--db", "15")
		if got := format("all"); got != "2," {
			t.Errorf("a release would restore a backup of format %s", got)
		}
		const want = "0:k=zero,0s 15:object.timer/k=last,0s 1:k=one,1h0m0s"
		expect := func(after, want string) {
			t.Helper()
			if got := allKeysOf(t, to.cluster); got != want {
				t.Errorf("after %s, the cluster has %q, want %q", after, got, want)
			}
		}

		to.run("set", "x", "x", "--db", "9")
		to.refused(`"x" in database 9`, "restore", filepath.Join(dir, "all"))
		to.run("del", "x", "--db", "9")
		to.run("restore", filepath.Join(dir, "users"), "--users")
		to.run("restore", filepath.Join(dir, "all"), "--continue")
		expect("the restore", want)
		if out := to.run("user", "ls"); !strings.Contains(out, " 1,3\n") {
			t.Errorf("the restored users are:\n%s", out)
		}

		for _, name := range []string{"all.csv", "all.jsonl"} {
			to.run("del", "k", "--db", "1")
			from.run("export", filepath.Join(dir, name))
			to.refused("would merge", "import", filepath.Join(dir, name), "--db", "2")
			to.run("import", filepath.Join(dir, name))
			expect("the import of "+name, want)
		}
		from.run("export", filepath.Join(dir, "one.csv"), "--db", "1")
		to.run("import", filepath.Join(dir, "one.csv"), "--db", "2")
		expect("the import into another database", want+" 2:k=one,1h0m0s")
	})
}

// allKeysOf returns the keys of all databases, with their values and rough times to live.
func allKeysOf(t *testing.T, c *kvtest.Cluster) string {
	var all []string
	for item, err := range c.Client().Scan(t.Context(), "", client.ScanOptions{AllDatabases: true}) {
		must(t, "scan", err)
		all = append(all, fmt.Sprintf("%d:%s=%s,%v", item.Database, item.Key, item.Data, item.TTL.Round(20*time.Minute)))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
