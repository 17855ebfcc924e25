package replica_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestPrimaryThatLostAKeyIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.Replicated(t)
		hideKey(nodes["a"], 250)
		for _, p := range nodes {
			p.Start()
		}
		nodes["a"].WaitRepaired()
		c.Elect(t, "a")
		if _, err := nodes["a"].Insist("GET", "old 250", ""); err != nil {
			t.Errorf("the lost key: %v", err)
		}
	})
}

func TestBackupOfALastCopyThatLostAKeyFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.SecondEpoch(t, "a")
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		a := nodes["a"]
		storetest.Fill(t, a)
		a.Start()
		await.True(t, "the first scrub is over", a.Scrubbed)
		hideKey(a, 250)
		for range 2 { // the cache learns that the key is absent
			if _, err := a.Batches.Get(storetest.Context(t), route.Client{}, []byte("old 250")); !errors.Is(err, api.ErrNotFound) {
				t.Fatalf("before the loss is noticed: %v", err)
			}
		}
		if _, _, err := a.ScanAll(scan.Query{Partition: -1}); err == nil || !strings.Contains(err.Error(), "missing") {
			t.Errorf("the scan ends with %v", err)
		}
		for _, op := range []api.Op{api.OpGet, api.OpIncrement} {
			if _, err := a.Batches.Execute(storetest.Context(t), route.Client{}, one(api.Command{Op: op, Key: []byte("old 250")})); !errors.Is(err, api.ErrUnavailable) {
				t.Errorf("%s of the lost key: %v", op, err)
			}
		}
		if warnings := strings.Join(a.Core.Engine.Warnings(), "\n"); !strings.Contains(warnings, "partition-0 is corrupted") {
			t.Errorf("the warnings are %q", warnings)
		}
	})
}

func TestLastCopyThatLostItsFilesAnswersWithAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.SecondEpoch(t, "a")
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		a := nodes["a"]
		storetest.Fill(t, a)
		a.Start()
		a.Set("new", "value")
		a.Kill()
		if err := os.RemoveAll(filepath.Join(a.Dir, "data")); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			a.Start()
			if reason := a.Core.Engine.Blocked(0); a.Core.Engine.Replica(0) != nil || !strings.Contains(reason, "corrupted") {
				t.Errorf("the copy may serve, and is blocked because %q", reason)
			}
			a.Kill()
		}
	})
}

func TestLastCopyThatLostItsLogWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.SecondEpoch(t, "a")
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		a := nodes["a"]
		storetest.Fill(t, a)
		if err := os.RemoveAll(filepath.Join(a.Dir, "log")); err != nil {
			t.Fatal(err)
		}
		a.Start()
		a.Set("new", "value")
		if warnings := strings.Join(a.Core.Engine.Warnings(), "\n"); !strings.Contains(warnings, "writes may be missing") {
			t.Errorf("the warnings are %q", warnings)
		}
	})
}

func one(c api.Command) api.Batch { return api.Batch{Commands: []api.Command{c}} }
