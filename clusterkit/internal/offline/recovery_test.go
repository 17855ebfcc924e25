package offline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// lastMap returns a map of the nodes a to e. Each text describes a partition by the nodes of its
// copies, oldest first. Those in capitals are in sync.
func lastMap(partitions ...string) *topology.Map {
	m := &topology.Map{ClusterUUID: "old", Protocol: 1, Paused: true, Config: topology.Config{ReplicationFactor: 3, MinInSync: 2}}
	for id := range strings.SplitSeq("abcde", "") {
		m.Nodes = append(m.Nodes, topology.Node{ID: id, Store: "disk", RaftID: id + "/disk", Alive: true, Draining: true})
	}
	for i, copies := range partitions {
		p := topology.Partition{ID: fmt.Sprint("partition-", i), Index: i, Epoch: uint64(7 + i), Version: 9, Began: 1}
		for age, node := range strings.Split(copies, "") {
			c := topology.Member{Node: strings.ToLower(node), Store: "disk", Incarnation: uint64(1 + age)}
			if p.Members = append(p.Members, c); c.Node != node {
				p.InSync, p.Primary = append(p.InSync, c), c.Node
			}
		}
		m.Partitions = append(m.Partitions, p)
	}
	return m
}

func TestRecoveryKeepsTheBestCopies(t *testing.T) {
	last, survivors := lastMap("ABC", "aBC", "baCD", "CDE"), []string{"a", "b"}
	r := planRecovery(last, "a", survivors, []string{"a/disk", "b/disk", "c/disk", "d/disk", "e/disk"}, time.Time{})
	m := state.Recovery{ClusterUUID: r.ClusterUUID, Survivors: survivors, Epoch: r.Epoch}.Map(last)
	for i, want := range []string{
		"possible [a b]: 2 members, 2 in sync, forced 0, only reads false, began 1",
		"possible [b]: 2 members, 1 in sync, forced 0, only reads true, began 1",
		"likely [b]: 2 members, 1 in sync, forced 1, only reads true, began 1",
		"total []: 1 members, 1 in sync, forced 1, only reads true, began 10",
	} {
		left, p := r.Partitions[i], m.Partitions[i]
		got := fmt.Sprintf("%s %v: %d members, %d in sync, forced %d, only reads %t, began %d", left.Loss, left.Nodes, len(p.Members), len(p.InSync), p.Forced, p.Recovered, p.Began)
		if got != want || p.Epoch != 10+topology.EpochMargin || len(left.Nodes) > 0 && p.InSync[0].Node != left.Nodes[0] {
			t.Errorf("%s is %q, want %q: %+v", p.ID, got, want, p)
		}
	}
	if m.Paused || m.Protocol != 2 || len(m.Nodes) != 2 || m.Nodes[0].Draining || len(m.Removed) != 3 || !slices.Equal(r.Lost, []string{"c", "d", "e"}) {
		t.Errorf("the map is %+v, and %v are lost", m, r.Lost)
	}
	if alone := planRecovery(last, "a", []string{"a"}, nil, time.Time{}); alone.ClusterUUID == r.ClusterUUID {
		t.Error("other survivors make the same cluster")
	}
	lowered, _ := state.Apply(state.SetMinInSync{MinInSync: 1}, m, 1)
	if p := lowered.Partitions[1]; p.Recovered || p.Version == m.Partitions[1].Version || !m.Partitions[1].Recovered {
		t.Errorf("with min-in-sync 1, the partition is %+v", p)
	}
}

func TestRecoveryRulesOutALossOnlyIfTheLostNodesNeededItsVote(t *testing.T) {
	for _, tc := range []struct {
		nodes  int
		voters string
		want   Loss
	}{{3, "a", LossNone}, {2, "ab", LossNone}, {3, "ab", LossPossible}, {2, "b", LossPossible}, {3, "abc", LossPossible}} {
		var ids []string
		for id := range strings.SplitSeq(tc.voters, "") {
			ids = append(ids, id+"/disk")
		}
		last := lastMap("AB")
		last.Nodes = last.Nodes[:tc.nodes]
		r := planRecovery(last, "a", []string{"a"}, ids, time.Time{})
		if got := r.Partitions[0].Loss; got != tc.want || r.HasMajority != (tc.voters == "a") {
			t.Errorf("%+v: the loss is %s; majority: %t", tc, got, r.HasMajority)
		}
	}
}

func TestWrongSurvivorsAreRefused(t *testing.T) {
	for list, want := range map[string]string{"a,x": `"x" is not in the last map`, "b,c": "a is missing", "a,": `"" is not`} {
		if err := checkSurvivors(lastMap(), "a", strings.Split(list, ",")); !errors.Is(err, fault.ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", list, err)
		}
	}
}
