package replica_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestFullDisksTakeDeletions(t *testing.T) {
	short.Skip(t)
	for name, free := range map[string]map[string]uint64{
		"all at the reserve":    {"a": 380, "b": 380, "c": 380},
		"all far below":         {"a": 140, "b": 200, "c": 140},
		"only the primary":      {"a": 200},
		"only the replicas":     {"b": 300, "c": 200},
		"one without any space": {"a": 300, "b": 300, "c": 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newControl(1, "a", "b", "c")
			nodes := startAll(t, c, "a", "b", "c")
			a := nodes["a"]
			for _, k := range []string{"kept", "deleted"} {
				a.set(k, "value")
			}
			a.setWithTTL("expires", 2*time.Second)
			for id, mib := range free {
				nodes[id].disk.leave(mib << 20)
			}
			eventually(t, "the status names the disks", func() bool {
				s, err := a.status.PartitionStates(within(t), false)
				for id := range free {
					if !slices.ContainsFunc(s.Warnings, func(w api.Warning) bool { return w.Node == id && strings.Contains(w.Message, nodes[id].dir) }) {
						return false
					}
				}
				return err == nil && strings.Contains(s.Partitions[0].Blocked, "disk")
			})
			if _, err := a.router.Set(within(t), key("new"), []byte("value")); !errors.Is(err, api.ErrUnavailable) {
				t.Fatalf("a write on full disks: %v", err)
			}
			a.delete("deleted")
			a.waitApplied()
			eventually(t, "the deleted and the expired key are gone", func() bool { return a.node.Replicas.Stored(0) == 1 && nodes["b"].node.Replicas.Stored(0) == 1 })
			a.wantScan(all(""), map[string]string{"kept": "value"})

			for id := range free {
				nodes[id].disk.leave(0)
			}
			a.set("new", "value")
			c.waitInSync(t, 3)
		})
	}
}

// Deletions do not reach a copy that has left the in-sync set, so it frees its space itself.
func TestOutdatedCopyOnAFullDiskIsDeleted(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	full := nodes["c"]
	nodes["a"].set("key", "value")
	eventually(t, "the key is stored", func() bool { return full.node.Replicas.Stored(0) > 0 })
	full.disk.leave(200 << 20)
	leavesWhenFull(t, c, nodes["a"])
	eventually(t, "the outdated data are deleted", func() bool { return full.node.Replicas.Stored(0) == 0 })
	full.disk.leave(0)
	c.waitAnew(t, "c")
	c.elect(t, "c")
	full.want("key", "value")
}
