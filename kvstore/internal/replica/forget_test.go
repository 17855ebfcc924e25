package replica_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// forgetting contains the ways in which a disk can lose fsynced data. Each
// function gets the node's directory, and a copy of it from before the last
// writes.
var forgetting = map[string]func(t *testing.T, dir string, before diskImage){
	"the whole disk is restored": func(t *testing.T, dir string, before diskImage) {
		noError(t, os.RemoveAll(dir))
		before.writeTo(t, dir)
	},
	"the log is restored": func(t *testing.T, dir string, before diskImage) {
		restore(t, dir, before, "log")
	},
	"the data are restored": func(t *testing.T, dir string, before diskImage) {
		restore(t, dir, before, "data")
	},
	"the end of the log is damaged": func(t *testing.T, dir string, _ diskImage) {
		dir = filepath.Join(dir, "log")
		segments := readImage(t, dir)
		maps.DeleteFunc(segments, func(_ string, f fileImage) bool { return len(f.used) == 0 }) // those are spare
		last := slices.Max(segments.names())
		used := segments[last].used
		for i := max(0, len(used)-3<<10); i < len(used); i++ {
			used[i] ^= 0xa5
		}
		segments.matching(last).writeTo(t, dir)
	},
	"the log is gone": func(t *testing.T, dir string, _ diskImage) {
		noError(t, os.RemoveAll(filepath.Join(dir, "log")))
	},
}

// restore replaces a subdirectory by its earlier copy.
func restore(t *testing.T, dir string, before diskImage, part string) {
	t.Helper()
	noError(t, os.RemoveAll(filepath.Join(dir, part)))
	before.matching(part).writeTo(t, dir)
}

// overwrite sets a key, and repeats this while the outcome is unknown. The
// primary changes in these tests, and writing the same value twice does no
// harm.
func overwrite(p *storetest.Node, key, value string) {
	p.T.Helper()
	await.NoError(p.T, "a write of "+key+" through "+p.ID, func() error {
		_, err := p.Request(p.T.Context(), http.MethodPut, key, value)
		return err
	})
}

// A node whose disk has lost acknowledged writes must not bring old values
// back: not as the primary, not as a replica, and not when all nodes restart.
func TestDiskThatForgets(t *testing.T) {
	need.Time(t)
	const keys = 40
	for name, forget := range forgetting {
		for _, together := range []bool{false, true} {
			for _, victim := range []string{"a", "b"} {
				t.Run(fmt.Sprintf("%s/%s/all restart %v", name, victim, together), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := storetest.NewControl(t, 1, "a", "b", "c")
						nodes := storetest.Start(t, c, "a", "b", "c")
						for i := range keys {
							overwrite(nodes["a"], fmt.Sprint("key ", i), "old")
						}
						for _, p := range nodes {
							p.WaitApplied()
						}
						v := nodes[victim]
						v.Kill()
						before := readImage(t, v.Dir)
						v.Start()
						c.Elect(t, victim)
						for i := range keys {
							overwrite(nodes["c"], fmt.Sprint("key ", i), "new")
						}
						v.Kill()
						forget(t, v.Dir, before)
						if together {
							nodes["c"].Kill()
							nodes["c"].Start()
						}
						v.Start() // as the primary, which it was before
						for i := range keys {
							nodes["c"].Want(fmt.Sprint("key ", i), "new")
						}
						overwrite(nodes["c"], "key 0", "newer")
						c.WaitFor(t, "all copies are in-sync", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 3 })
						c.Elect(t, victim)
						v.Want("key 0", "newer")
						for i := 1; i < keys; i++ {
							v.Want(fmt.Sprint("key ", i), "new")
						}
					})
				})
			}
		}
	}
}

// The data of a node are restored from a backup, and its log has already dropped the
// entries that the backup lacks. The node copies its data again.
func TestRestoredDataEndBeforeTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.SecondEpoch(t, "a", "b", "c")
		for id, n := range map[string]int{"a": storetest.Filled, "b": storetest.Filled, "c": storetest.Filled / 2} {
			storetest.FillWith(t, nodes[id], n, func(i int) []byte { return fmt.Append(nil, i) })
		}
		nodes["c"].AppendToLog(
			wal.ResetRecord(0, partition.Position{Epoch: 1, LSN: storetest.Filled - 1}),
			wal.EntryRecord(0, wal.Entry{Epoch: 1, LSN: storetest.Filled}),
		)
		for _, p := range nodes {
			p.Start()
		}
		c.WaitFor(t, "c has a new copy", func(m *clusterkit.Map) bool {
			p := &m.Partitions[0]
			return len(p.InSync) == 3 && !p.IsInSync(storetest.MemberOn("c", 1))
		})
		c.Elect(t, "c")
		storetest.WantFilled(t, nodes["c"])
	})
}

// An operator accepts data loss, so that a partition is served from a copy that
// lacks writes. When the nodes with these writes return, they replace their
// data with those of the new primary.
func TestCopiesThatContradictThePrimaryAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		overwrite(nodes["a"], "key", "old")
		c.WaitInSync(t, 3) // so c has the value
		nodes["c"].Kill()
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.InSync = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
			return true
		})
		for i := range 20 {
			overwrite(nodes["a"], "key", fmt.Sprint("lost ", i))
		}
		nodes["a"].WaitApplied()
		nodes["a"].Kill()
		nodes["b"].Kill()
		c.Update(func(m *clusterkit.Map) { m.Node("a").Alive, m.Node("b").Alive = false, false })
		c.UpdatePartitions(func(p *clusterkit.Partition) bool { // as AcceptDataLoss does
			p.Members = []clusterkit.Member{storetest.MemberOn("c", 1), storetest.MemberOn("a", p.Version+1), storetest.MemberOn("b", p.Version+1)}
			p.InSync, p.Primary, p.Epoch = p.Members[:1], "c", p.Epoch+1
			return true
		})
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		nodes["c"].Start()
		c.Elect(t, "c")
		nodes["c"].Want("key", "old")
		overwrite(nodes["c"], "key", "new")
		nodes["a"].Start()
		nodes["b"].Start()
		c.WaitFor(t, "all copies are in-sync", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 3 })
		for _, id := range []string{"a", "b"} {
			c.Elect(t, id)
			nodes[id].Want("key", "new")
			if err := nodes[id].Core.Engine.Failure(); err != nil {
				t.Errorf("%s has failed: %v", id, err)
			}
		}
	})
}
