package replica_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// mixedValue is in Badger's tables for an even number, and in the value log for an odd one.
func mixedValue(i int) []byte { return bytes.Repeat(fmt.Appendf(nil, "<%d>", i), 1+i%2*30) }

// These are offsets in a table, from [storetest.FilledHeader].
const (
	keyOffset     = -13
	versionOffset = -6
	flagsOffset   = -4
	formatOffset  = -1
	expiryOffset  = 16
	dataOffset    = 28
)

func flipEntry(p *storetest.Node, i, offset int, bits byte) {
	p.Flip("*.sst", storetest.FilledHeader(i), offset, bits)
}

func corruptSmallValue(p *storetest.Node, i int)  { flipEntry(p, i, dataOffset, 1) }
func corruptLoggedValue(p *storetest.Node, i int) { p.Flip("values/*", mixedValue(i), 9, 1) }
func flipDeletionFlag(p *storetest.Node, i int)   { flipEntry(p, i, flagsOffset, 1) }

// hideKey changes two bytes, so that the checksum of the block cannot restore the key.
func hideKey(p *storetest.Node, i int) {
	flipDeletionFlag(p, i)
	flipEntry(p, i, flagsOffset+1, 1)
}

// corruptions corrupt the key with an even number, or keys close to it.
var corruptions = map[string]func(p *storetest.Node, i int){
	"small value":  corruptSmallValue,
	"logged value": func(p *storetest.Node, i int) { corruptLoggedValue(p, i+1) },
	"location":     func(p *storetest.Node, i int) { flipEntry(p, i+1, dataOffset+5, 4) },
	"header":       func(p *storetest.Node, i int) { flipEntry(p, i+1, expiryOffset, 1) },
	"format":       func(p *storetest.Node, i int) { flipEntry(p, i+1, formatOffset, 8) },
	"key":          func(p *storetest.Node, i int) { flipEntry(p, i, keyOffset, 0x40) },
	"flag":         flipDeletionFlag,
	"hidden key":   hideKey,
	"block": func(p *storetest.Node, i int) {
		for n := range 30 {
			flipEntry(p, i+n, []int{keyOffset, versionOffset}[n%2], 0x40)
		}
	},
}

func startAll(nodes map[string]*storetest.Node) {
	for _, p := range nodes {
		p.Start()
	}
}

// wantAllRepaired checks that each node has all values, and that no replica was deleted for that.
func wantAllRepaired(t *testing.T, c *storetest.Control, nodes map[string]*storetest.Node, value func(int) []byte) {
	t.Helper()
	c.WaitInSync(t, len(nodes))
	for _, p := range nodes {
		p.WaitRepaired()
	}
	for id, p := range nodes {
		c.Elect(t, id)
		overwrite(p, "new", id)
		storetest.WantFilledWith(t, p, storetest.Filled, value)
		if v, err := p.Core.Engine.Verify(storetest.Context(t), 0); err != nil || !v.OK {
			t.Errorf("the verification on %s: %+v, %v", id, v, err)
		}
		if usage, _, known := p.Core.Replicas.Storage().Usage(0); !known || usage.Of(0).Keys != storetest.Filled+1 {
			t.Errorf("%s counts %+v, known: %t", id, usage.Of(0), known)
		}
		if m, _ := c.Current(); !m.Partitions[0].IsMember(storetest.MemberOn(id, 1)) {
			t.Errorf("%s was rebuilt", id)
		}
	}
}

func TestTwoCorruptReplicasRepairEachOtherAndFillANewDisk(t *testing.T) {
	for name, corrupt := range corruptions {
		if need.FewCases() && name != "logged value" && name != "block" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := withoutLogOf(t, storetest.Filled, mixedValue)
				corrupt(nodes["a"], 120)
				corrupt(nodes["b"], 340)
				startAll(nodes)
				wantAllRepaired(t, c, nodes, mixedValue)
			})
		})
	}
}

func filledCluster(t *testing.T, ids ...string) (*storetest.Control, map[string]*storetest.Node) {
	c, nodes := storetest.SecondEpoch(t, ids...)
	for _, p := range nodes {
		storetest.FillWith(t, p, storetest.Filled, mixedValue)
	}
	return c, nodes
}

func TestEachKeyIsRepairedFromItsOnlyIntactCopy(t *testing.T) {
	need.Time(t)
	for name, corrupt := range corruptions {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := filledCluster(t, "a", "b", "c")
				startAll(nodes)
				nodes["a"].Set("new", "1")
				for id, keys := range map[string][]int{"a": {120, 230}, "b": {230, 340}, "c": {340, 120}} {
					nodes[id].WaitRepaired()
					corrupt(nodes[id], keys[0])
					corrupt(nodes[id], keys[1])
				}
				for _, p := range nodes {
					noError(t, p.Core.Replicas.Storage().Scrub(t.Context()))
				}
				wantAllRepaired(t, c, nodes, mixedValue)
			})
		})
	}
}

func TestOneWrongByteInAKeyOrHeaderNeedsNoOtherReplica(t *testing.T) {
	for _, name := range []string{"key", "flag", "header", "format"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := filledCluster(t, "a")
				corruptions[name](nodes["a"], 120)
				startAll(nodes)
				wantAllRepaired(t, c, nodes, mixedValue)
			})
		})
	}
}

func TestMissingValueFileIsRepairedFromACorruptReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b")
		noError(t, os.RemoveAll(filepath.Join(nodes["a"].Dir, "data", "values")))
		hideKey(nodes["b"], 120)
		startAll(nodes)
		wantAllRepaired(t, c, nodes, mixedValue)
	})
}

// A write over a hidden key leaves the digest wrong, although all keys are right.
func TestLostKeysThatWereOverwrittenNeedNoRebuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b")
		startAll(nodes)
		for id, i := range map[string]int{"a": 120, "b": 340} {
			nodes[id].WaitRepaired()
			hideKey(nodes[id], i)
			nodes[id].Set(fmt.Sprint("old ", i), string(mixedValue(i)))
		}
		for _, p := range nodes {
			p.WaitApplied()
			noError(t, p.Core.Replicas.Storage().Scrub(t.Context()))
		}
		wantAllRepaired(t, c, nodes, mixedValue)
	})
}

func wantUnreadable(t *testing.T, p *storetest.Node, key string) {
	t.Helper()
	if got, err := p.Batches.Get(storetest.Context(t), route.Client{}, []byte(key)); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("%s through %s is %.30q, %v", key, p.ID, got.Value, err)
	}
}

func waitLostValues(t *testing.T, p *storetest.Node) {
	t.Helper()
	await.True(t, p.ID+" has given up", func() bool { return p.Core.Replicas.Storage().Condition(0) == storage.LostValues })
}

func TestValueThatIsCorruptEverywhereFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, storetest.Filled, mixedValue)
		for _, id := range []string{"a", "b"} {
			corruptSmallValue(nodes[id], 120)
			corruptLoggedValue(nodes[id], 121)
		}
		startAll(nodes)
		c.WaitInSync(t, 3)
		target := nodes["c"]
		target.Kill()
		target.Start()
		waitLostValues(t, target)
		c.WaitInSync(t, 3)
		c.Elect(t, "c")
		target.Want("old 122", "<122>")
		for _, i := range []int{120, 121} {
			key := fmt.Sprint("old ", i)
			wantUnreadable(t, target, key)
			_, err := target.Execute(api.Command{Op: api.OpSet, Key: []byte(key), Value: mixedValue(i), If: api.IfPresent})
			noError(t, err)
		}
		wantAllRepaired(t, c, nodes, mixedValue)
	})
}

func TestKeyThatIsHiddenEverywhereNeverReadsAsAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := filledCluster(t, "a", "b")
		hideKey(nodes["a"], 120)
		hideKey(nodes["b"], 120)
		hideKey(nodes["b"], 340)
		startAll(nodes)
		<-time.After(10 * time.Second)
		wantUnreadable(t, nodes["a"], "old 120")
	})
}

// Node c has the last intact copy of a value, and is down until the others have given up.
func TestReplicaIsDeletedOnlyAfterTheOthersHaveItsValues(t *testing.T) {
	isC := func(m clusterkit.Member) bool { return m.Node == "c" }
	for _, reason := range []string{"moved away", "lost checkpoint"} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := filledCluster(t, "a", "b", "c")
				c.UpdatePartitions(func(p *clusterkit.Partition) bool {
					p.InSync = slices.DeleteFunc(slices.Clone(p.InSync), isC)
					if reason == "moved away" {
						p.Members = p.InSync
					}
					return true
				})
				if reason == "lost checkpoint" {
					nodes["c"].Damage(storetest.FilledCheckpoint)
				}
				for _, id := range []string{"a", "b"} {
					corruptLoggedValue(nodes[id], 121)
					nodes[id].Start()
					waitLostValues(t, nodes[id])
				}

				nodes["c"].Start()
				await.True(t, "c deletes its data", func() bool { return nodes["c"].Core.Replicas.Storage().Garbage().Deleted > 0 })
				storetest.WantFilledWith(t, nodes["a"], storetest.Filled, mixedValue)
			})
		})
	}
}

func TestLowerReplicationFactorKeepsTheLastIntactCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b")
		c.Update(func(m *clusterkit.Map) { m.Config.ReplicationFactor = 2 })
		startAll(nodes)
		nodes["a"].Set("new", "1")
		nodes["a"].WaitRepaired()
		corruptLoggedValue(nodes["a"], 121)

		c.Update(func(m *clusterkit.Map) {
			m.Config.ReplicationFactor = 1
			m.Config.MinInSync = 1
		})
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Desired = []string{"a"}
			p.Members = []clusterkit.Member{storetest.MemberOn("a", 1)}
			p.InSync = p.Members
			return true
		})
		await.True(t, "b deletes its data", func() bool { return nodes["b"].Core.Replicas.Storage().Garbage().Deleted > 0 })
		storetest.WantFilledWith(t, nodes["a"], storetest.Filled, mixedValue)
	})
}

func TestFormerReplicaServesWhenTheLossOfTheOthersIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b")
		assignOnly := func(member clusterkit.Member) {
			c.UpdatePartitions(func(p *clusterkit.Partition) bool {
				p.Epoch++
				p.Primary = member.Node
				p.Members = []clusterkit.Member{member}
				p.InSync = p.Members
				return true
			})
		}
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		startAll(nodes)
		nodes["b"].Set("new", "0")
		nodes["a"].Kill()
		assignOnly(storetest.MemberOn("a", 1))
		<-time.After(5 * time.Second) // a never responds

		assignOnly(storetest.MemberOn("b", 9))
		nodes["b"].Set("new", "1")
		storetest.WantFilledWith(t, nodes["b"], storetest.Filled, mixedValue)
	})
}

// A node that was away for the re-replication delay loses its replica before the successor has read any data.
func TestReplicaWithoutASuccessorKeepsTheLastIntactCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b", "c")
		c.Update(func(m *clusterkit.Map) { m.Config.ReplicationFactor = 3 })
		startAll(nodes)
		nodes["a"].Set("new", "1")
		nodes["a"].WaitRepaired()
		corruptLoggedValue(nodes["a"], 121)
		corruptLoggedValue(nodes["b"], 121)

		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Desired = []string{"a", "b"}
			p.Members = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
			p.InSync = p.Members
			return true
		})
		await.True(t, "c deletes its data", func() bool { return nodes["c"].Core.Replicas.Storage().Garbage().Deleted > 0 })
		storetest.WantFilledWith(t, nodes["a"], storetest.Filled, mixedValue)
	})
}

func TestLastReplicaIsRepairedFromItsWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := storetest.Start(t, storetest.NewControl(t, 1, "a"), "a")["a"]
		p.Set("key", string(mixedValue(1)))
		p.WaitApplied()
		p.Kill()
		corruptLoggedValue(p, 1)
		p.Start()
		p.WaitRepaired()
		p.Want("key", string(mixedValue(1)))
	})
}
