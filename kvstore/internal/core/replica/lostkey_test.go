package replica_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// loseKey turns the entry of "old 250" into a deletion, also on a node that runs.
func (p *process) loseKey() {
	p.t.Helper()
	tables, _ := filepath.Glob(filepath.Join(p.dir, "data", "*.sst"))
	for _, name := range tables {
		b, _ := os.ReadFile(name)
		if at := bytes.Index(b, storedValue); at >= 0 {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			if err == nil {
				_, err = f.WriteAt([]byte{1}, int64(at-4)) // Badger's flags
			}
			if err := errors.Join(err, f.Close()); err != nil {
				p.t.Fatal(err)
			}
			return
		}
	}
	p.t.Fatal("no table has the key")
}

func TestPrimaryThatLostAKeyIsRebuilt(t *testing.T) {
	c, nodes := replicated(t)
	nodes["a"].loseKey()
	for _, p := range nodes {
		p.start()
	}
	c.waitAnew(t, "a")
	c.elect(t, "a")
	if _, err := nodes["a"].insist("GET", "old 250", ""); err != nil {
		t.Errorf("the lost key: %v", err)
	}
}

func TestBackupOfALastCopyThatLostAKeyFails(t *testing.T) {
	c, nodes := secondEpoch(t, "a")
	c.update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
	a := nodes["a"]
	fill(t, a)
	a.start()
	eventually(t, "the first scrub is over", a.node.Replicas.Scrubbed)
	a.loseKey()
	if _, _, err := a.scan(all("")); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Errorf("the scan ends with %v", err)
	}
	for _, op := range []api.Op{api.OpGet, api.OpIncrement} {
		if _, err := a.router.Execute(within(t), key("old 250"), one(api.Command{Op: op, Key: []byte("old 250")})); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("%s of the lost key: %v", op, err)
		}
	}
	if warnings := strings.Join(a.node.Engine.Warnings(), "\n"); !strings.Contains(warnings, "partition-0 is damaged") {
		t.Errorf("the warnings are %q", warnings)
	}
}

func TestLastCopyThatLostItsFilesAnswersWithAnError(t *testing.T) {
	c, nodes := secondEpoch(t, "a")
	c.update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
	a := nodes["a"]
	fill(t, a)
	a.start()
	a.set("new", "value")
	a.kill()
	if err := os.RemoveAll(filepath.Join(a.dir, "data")); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		a.start()
		if reason := a.node.Engine.Blocked(0); a.node.Engine.Replica(0) != nil || !strings.Contains(reason, "damaged") {
			t.Errorf("the copy may serve, and is blocked because %q", reason)
		}
		a.kill()
	}
}

func TestLastCopyThatLostItsLogWarns(t *testing.T) {
	c, nodes := secondEpoch(t, "a")
	c.update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
	a := nodes["a"]
	fill(t, a)
	if err := os.RemoveAll(filepath.Join(a.dir, "log")); err != nil {
		t.Fatal(err)
	}
	a.start()
	a.set("new", "value")
	if warnings := strings.Join(a.node.Engine.Warnings(), "\n"); !strings.Contains(warnings, "writes may be missing") {
		t.Errorf("the warnings are %q", warnings)
	}
}

func one(c api.Command) api.Batch { return api.Batch{Commands: []api.Command{c}} }
