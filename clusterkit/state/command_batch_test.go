package state_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// randomCommand returns a command that is valid in the map, unless an earlier one changes its partition.
func randomCommand(rng *rand.Rand, m *topology.Map) state.PartitionCommand {
	p := &m.Partitions[rng.IntN(len(m.Partitions))]
	member := p.Members[rng.IntN(len(p.Members))]
	switch rng.IntN(5) {
	case 0:
		inSync := slices.DeleteFunc(slices.Clone(p.Members), func(c topology.Member) bool { return c.Node != p.Primary && rng.IntN(3) == 0 })
		return state.ChangeInSync{Proposer: p.Primary, InSyncChange: state.InSyncChange{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, InSync: inSync}}
	case 1:
		return state.Transfer{TransferRequest: state.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: p.Primary, To: member.Node}}
	case 2:
		return state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: member}}
	case 3:
		return state.Acknowledge{Partition: p.Index, Member: member}
	default:
		return state.RevokeEligible{Partition: p.Index, Version: p.Version}
	}
}

// withoutDepartures returns the partitions as JSON. A batch needs no departure for a replica that no published
// map has shown as in sync, and its departures have other map versions.
func withoutDepartures(m *topology.Map) []byte {
	partitions := slices.Clone(m.Partitions)
	for i := range partitions {
		partitions[i].Departures = nil
	}
	return statetest.JSON(partitions)
}

func TestBatchHasTheEffectOfItsCommandsInTurn(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		m := statetest.FourNodes(t)
		for range 5 {
			before := statetest.JSON(m)
			var batch state.Batch
			var want []state.Result
			inTurn := m
			for range 1 + rng.IntN(8) {
				c := randomCommand(rng, m)
				batched, err := state.NewBatched(c)
				if err != nil {
					t.Fatal(err)
				}
				var result state.Result
				inTurn, result = state.Apply(c, inTurn, statetest.Term)
				batch.Commands, want = append(batch.Commands, batched), append(want, result)
			}
			encoded, _ := state.Encode(batch)
			decoded, err := state.Decode(encoded)
			if err != nil {
				t.Fatal(err)
			}
			next, result := state.Apply(decoded, m, statetest.Term)
			if !bytes.Equal(statetest.JSON(result.Commands), statetest.JSON(want)) || !bytes.Equal(withoutDepartures(next), withoutDepartures(inTurn)) {
				t.Fatalf("seed %d: %s gives %+v and %s, want %+v and %s", seed, encoded, result, withoutDepartures(next), want, withoutDepartures(inTurn))
			}
			if next.Version > m.Version+1 || !bytes.Equal(statetest.JSON(m), before) {
				t.Fatalf("seed %d: the batch has made several maps, or changed the old one", seed)
			}
			for i, p := range m.Partitions {
				for _, member := range p.InSync {
					departs := slices.ContainsFunc(next.Partitions[i].Departures, func(d topology.Departure) bool { return d.Member == member })
					if !next.Partitions[i].IsInSync(member) && !departs {
						t.Fatalf("seed %d: %+v has left %s without a departure", seed, member, p.ID)
					}
				}
			}
			m = next
		}
	}
}

// Any node may send a batch, so it must not carry the commands of the leader.
func TestBatchHasOnlyCommandsForOnePartition(t *testing.T) {
	head, _ := state.Encode(state.Batch{})
	for body, want := range map[string]string{
		`{"commands":[]}`:                      "no commands",
		`{"commands":[null]}`:                  "unknown kind",
		`{"commands":[{"kind":4,"body":{}}]}`:  "cannot contain a state.EndSession",
		`{"commands":[{"kind":30,"body":{}}]}`: "cannot contain a batch",
	} {
		if _, err := state.Decode(append(head[:2:2], body...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func TestBatchOfOnlyInSyncChangesStillApplies(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := &m.Partitions[0]
	change := state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: p.InSync[:2]}
	c, err := state.Decode(slices.Concat([]byte{1, 28}, []byte(`{"changes":[`), statetest.JSON(change), []byte(`]}`)))
	if err != nil {
		t.Fatal(err)
	}
	if next := statetest.Apply(t, m, c); len(next.Partitions[0].InSync) != 2 {
		t.Errorf("the in-sync set is %v", next.Partitions[0].InSync)
	}
}
