package replica_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestFullDisksTakeDeletions(t *testing.T) {
	need.Time(t)
	for name, free := range map[string]map[string]uint64{
		"all at the reserve":    {"a": 380, "b": 380, "c": 380},
		"all far below":         {"a": 140, "b": 200, "c": 140},
		"only the primary":      {"a": 200},
		"only the replicas":     {"b": 300, "c": 200},
		"one without any space": {"a": 300, "b": 300, "c": 100},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := storetest.NewControl(t, 1, "a", "b", "c")
				nodes := storetest.Start(t, c, "a", "b", "c")
				a := nodes["a"]
				for _, k := range []string{"kept", "deleted"} {
					a.Set(k, "value")
				}
				setWithTTL(a, "expires", 2*time.Second)
				for id, mib := range free {
					nodes[id].Disk.SetFree(mib << 20)
				}
				await.True(t, "the status names the disks", func() bool {
					s, err := a.Status.PartitionStates(storetest.Context(t), false)
					for id := range free {
						if !slices.ContainsFunc(s.Warnings, func(w api.Warning) bool { return w.Node == id && strings.Contains(w.Message, nodes[id].Dir) }) {
							return false
						}
					}
					return err == nil && strings.Contains(s.Partitions[0].Blocked, "disk")
				})
				if _, err := storetest.Set(storetest.Context(t), a.Batches, []byte("new"), []byte("value")); !errors.Is(err, api.ErrUnavailable) {
					t.Fatalf("a write on full disks: %v", err)
				}
				a.Delete("deleted")
				a.WaitApplied()
				await.True(t, "the deleted and the expired key are gone", func() bool { return a.Stored(0) == 1 && nodes["b"].Stored(0) == 1 })
				a.WantScan(scan.Query{Partition: -1}, map[string]string{"kept": "value"})

				for id := range free {
					nodes[id].Disk.SetFree(0)
				}
				a.Set("new", "value")
				c.WaitInSync(t, 3)
			})
		})
	}
}

// Deletions do not reach a copy that has left the in-sync set, so it frees its space itself.
func TestOutdatedCopyOnAFullDiskIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		full := nodes["c"]
		nodes["a"].Set("key", "value")
		await.True(t, "the key is stored", func() bool { return full.Stored(0) > 0 })
		full.Disk.SetFree(200 << 20)
		leavesWhenFull(t, c, nodes["a"])
		await.True(t, "the outdated data are deleted", func() bool { return full.Stored(0) == 0 })
		full.Disk.SetFree(0)
		c.WaitRebuilt(t, "c")
		c.Elect(t, "c")
		full.Want("key", "value")
	})
}
