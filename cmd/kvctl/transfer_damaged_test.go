package main

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// flipInFiles damages each place at which the files below a directory have a text.
func flipInFiles(t *testing.T, dir, text string) {
	t.Helper()
	found := false
	must(t, "damage", filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(content, []byte(text)) {
			return err
		}
		found = true
		return os.WriteFile(path, bytes.ReplaceAll(content, []byte(text), []byte(strings.ToUpper(text))), 0o600)
	}))
	if !found {
		t.Fatalf("no file has %q", text)
	}
}

func TestKeysThatAreCorruptEverywhereCanBeReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, singleNode(4))
		kv := c.Client()
		long := strings.Repeat("rotten ", 20)
		for _, way := range []string{"delete", "rename", "import"} {
			runCommands(t, kv, []string{"SET", way + ":string", long}, []string{"HSET", way + ":head", "field", long})
			runCommands(t, kv, withElements("RPUSH "+way+":page", 100, "job-#"), []string{"LSET", way + ":page", "40", "rotten"})
		}
		o := operatorOf(t, c)
		exported := filepath.Join(t.TempDir(), "import.jsonl")
		o.run("export", "--prefix", "import:", exported)

		<-time.After(time.Minute) // the writes reach the storage
		c.Stop("node-1")
		c.Restart("node-1")
		c.WaitPrimary("delete:string")
		flipInFiles(t, filepath.Join(c.Dir("node-1"), "kv", "log"), "rotten")
		flipInFiles(t, filepath.Join(c.Dir("node-1"), "kv", "data", "values"), "rotten")
		if _, err := kv.MGet(t.Context(), "a", "b", "c", "rename:string"); !api.IsValueLost(err) {
			t.Fatalf("the read returns %v", err)
		}
		o.failsWith(session.ExitUnhealthy, "status", " corrupted\n")
		o.failsWith(session.ExitUnequal, "partition verify --all", `key "rename:string"`)

		for _, kind := range []string{"string", "head", "page"} {
			runCommands(t, kv, []string{"DEL", "delete:" + kind})
			runCommands(t, kv, []string{"SET", "source", "new"}, []string{"RENAME", "source", "rename:" + kind})
		}
		o.run("import", "--overwrite", exported)
		<-time.After(15 * time.Second) // the pages are purged
		o.run("partition", "verify", "--all")
	})
}

// The only copy has a damaged string, and a list with a damaged page.
func TestDamagedKeysCostABackupAndAnExportNoOtherKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := kvtest.New(t, singleNode(2))
		kv := from.Client()
		fillWithCollections(t, kv)
		intact := contentOf(t, kv)
		runCommands(t, kv, []string{"SET", "broken", strings.Repeat("rotten string ", 20)})
		runCommands(t, kv.Database(3), withElements("RPUSH jobs", 100, "job-#"), []string{"LSET", "jobs", "40", "rotten"})
		o := operatorOf(t, from)
		exported := filepath.Join(t.TempDir(), "all.jsonl")
		o.run("export", exported)
		earlier, err := os.ReadFile(exported)
		must(t, "read the export", err)

		<-time.After(time.Minute) // the writes reach the storage
		from.Stop("node-1")
		from.Restart("node-1")
		from.WaitPrimary("broken")
		flipInFiles(t, filepath.Join(from.Dir("node-1"), "kv", "log"), "rotten") // or it would repair the values
		flipInFiles(t, filepath.Join(from.Dir("node-1"), "kv", "data", "values"), "rotten")

		wantNamed := func(code int, args ...string) {
			t.Helper()
			got := o.try(t.Context(), "", args...)
			for _, text := range []string{`key "broken": its value is damaged`, `key "jobs" in database 3: the list has lost 32 of its 100 elements`} {
				if got.code != code || !strings.Contains(got.stderr, text) {
					t.Fatalf("kvctl %q: exit code %d and %q, want %d and %q", args, got.code, got.stderr, code, text)
				}
			}
		}
		dir := filepath.Join(t.TempDir(), "backup")
		wantNamed(session.ExitUnequal, "backup", dir)
		wantNamed(session.ExitUnequal, "backup", "verify", dir)
		wantNamed(session.ExitUnequal, "export", "--split-transactions")
		wantNamed(session.ExitUnequal, "export", exported)
		if now, _ := os.ReadFile(exported); !bytes.Equal(now, earlier) {
			t.Error("the export with gaps has replaced the whole one")
		}

		for name, fill := range map[string]func(){
			"restore": func() {
				wantNamed(session.ExitUnequal, "restore", dir)
				wantNamed(session.ExitOK, "restore", "--allow-partial", dir) // which needs an empty cluster
			},
			"import": func() { o.run("import", strings.Replace(exported, ".jsonl", ".damaged.jsonl", 1)) },
		} {
			to := kvtest.New(t, singleNode(1))
			o = operatorOf(t, to)
			fill()
			got := contentOf(t, to.Client())
			if jobs := got["3 jobs"]; !strings.Contains(jobs, "job-31") || strings.Contains(jobs, "job-32") || !strings.Contains(jobs, "job-99") {
				t.Errorf("after the %s, the list is %s", name, jobs)
			}
			delete(got, "3 jobs")
			if !maps.Equal(got, intact) {
				t.Errorf("after the %s, %d keys differ from the %d intact ones", name, len(got), len(intact))
			}
		}
	})
}
