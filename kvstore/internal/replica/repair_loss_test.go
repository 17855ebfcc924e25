package replica_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// acceptLoss waits until the repairs have failed, and follows the advice in the error of a read.
func acceptLoss(t *testing.T, c *storetest.Control, nodes map[string]*storetest.Node) {
	t.Helper()
	for id, p := range nodes {
		await.True(t, id+" has given up", func() bool { return p.Core.Replicas.Storage().Unrepairable(0) })
	}
	await.True(t, "a read names the way forward", func() bool {
		_, err := nodes["a"].Batches.Get(storetest.Context(t), route.Client{}, []byte("old 120"))
		return err != nil && strings.Contains(err.Error(), "kvctl partition verify partition-0 --accept-data-loss")
	})
	m, _ := c.Current()
	noError(t, nodes[m.Partitions[0].Primary].Core.Replicas.AcceptLoss(t.Context(), 0))
}

func TestAcceptedLossCostsOnlyTheKeysThatNoReplicaHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := filledCluster(t, "a", "b", "c")
		for id, keys := range map[string][]int{"a": {10, 230}, "b": {230, 340}, "c": {340, 10}} {
			for _, i := range append(keys, 120) {
				hideKey(nodes[id], i)
			}
			corruptLoggedValue(nodes[id], 121)
		}
		startAll(nodes)
		acceptLoss(t, c, nodes)

		for _, i := range []int{120, 121} {
			nodes["a"].WantAbsent(fmt.Sprint("old ", i))
			overwrite(nodes["a"], fmt.Sprint("old ", i), string(mixedValue(i)))
		}
		wantAllRepaired(t, c, nodes, mixedValue)
	})
}

// storeCorruptRecord gives a node that is down a transaction record whose value cannot be read.
func storeCorruptRecord(t *testing.T, p *storetest.Node, space byte) {
	store, err := storage.Open(storetest.StorageOptions(p.Dir, p.ID))
	noError(t, err)
	at := store.Checkpoints()[0].Position
	record := effect.Effect{Kind: effect.Set, Key: []byte{space, 0, 0, 0, 1}, Value: bytes.Repeat([]byte("record"), 20)}
	noError(t, store.Apply([]storage.Batch{{Through: at, Writes: []storage.Write{{Effect: record, Epoch: at.Epoch, LSN: at.LSN}}}}))
	noError(t, store.Close())
	p.Flip("values/*", record.Value, 0, 1)
}

func TestPartitionServesOnceTheLossOfATransactionRecordIsAccepted(t *testing.T) {
	for space, ids := range map[byte][]string{txn.IntentSpace: {"a"}, txn.DecisionSpace: {"a", "b", "c"}} {
		synctest.Test(t, func(t *testing.T) {
			c, nodes := filledCluster(t, ids...)
			for _, p := range nodes {
				storeCorruptRecord(t, p, space)
			}
			startAll(nodes)
			acceptLoss(t, c, nodes)

			c.WaitInSync(t, len(nodes))
			for id, p := range nodes {
				p.WaitRepaired()
				c.Elect(t, id)
				overwrite(p, "new", id)
				storetest.WantFilledWith(t, p, storetest.Filled, mixedValue)
			}
		})
	}
}

// storeHalfAppliedRequest gives a node that is down a large request whose pieces 1 to 3 remain. Piece N
// sets the key kN.
func storeHalfAppliedRequest(t *testing.T, p *storetest.Node) {
	store, err := storage.Open(storetest.StorageOptions(p.Dir, p.ID))
	noError(t, err)
	at := store.Checkpoints()[0].Position
	set := func(key, value []byte) storage.Write {
		return storage.Write{Effect: effect.Effect{Kind: effect.Set, Key: key, Value: value}, Epoch: at.Epoch, LSN: at.LSN}
	}
	const intent = "\x00\x01\x01" + "\x03\x02k1\x02k2\x02k3" + "\x01"
	writes := []storage.Write{set([]byte{txn.IntentSpace, 0, 0, 0, 0}, []byte(intent))}
	for i := byte(1); i <= 3; i++ {
		write := set(command.UserKey(fmt.Append(nil, "k", i)), stagedValue(i))
		piece := effect.Append(nil, effect.Entry{Effects: []effect.Effect{write.Effect}})
		writes = append(writes, set([]byte{txn.PieceSpace, 0, 0, 0, 0, 0, 0, 0, i}, piece))
	}
	noError(t, store.Apply([]storage.Batch{{Through: at, Writes: writes}}))
	noError(t, store.Close())
}

func stagedValue(piece byte) []byte { return bytes.Repeat(fmt.Append(nil, "staged ", piece), 20) }

func TestALargeRequestLosesAPieceOnlyIfNoReplicaHasIt(t *testing.T) {
	for name, corrupt := range map[string][]string{"two replicas": {"a", "b"}, "all replicas": {"a", "b", "c"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := filledCluster(t, "a", "b", "c")
				for _, p := range nodes {
					storeHalfAppliedRequest(t, p)
				}
				for _, id := range corrupt {
					nodes[id].Flip("values/*", stagedValue(2), 0, 1)
				}
				startAll(nodes)
				if len(corrupt) == len(nodes) {
					acceptLoss(t, c, nodes)
					nodes["a"].WantAbsent("k2")
				} else {
					await.True(t, "the end of the request", func() bool {
						_, err := nodes["a"].Batches.Get(storetest.Context(t), route.Client{}, []byte("k2"))
						return err == nil
					})
					nodes["a"].Want("k2", string(stagedValue(2)))
				}
				nodes["a"].Want("k1", string(stagedValue(1)))
				nodes["a"].Want("k3", string(stagedValue(3)))
				overwrite(nodes["a"], "k2", "new")
			})
		})
	}
}
