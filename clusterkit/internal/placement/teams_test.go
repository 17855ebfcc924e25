package placement_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
)

// planInTeams also checks what must hold for every request.
func planInTeams(t fataler, req placement.Request) [][]string {
	t.Helper()
	got, err := placement.PlanInTeams(req)
	if err != nil {
		t.Fatalf("PlanInTeams: %v", err)
	}
	if err := placement.Validate(req, got); err != nil {
		t.Fatalf("%v", err)
	}
	return got
}

// advance plans in teams, checks the number of copies, and makes the plan the current one.
func advance(t fataler, req *placement.Request) {
	t.Helper()
	got := planInTeams(t, *req)
	copies, least := newReplicas(req.Current, got), newReplicas(req.Current, plan(t, *req))
	if 2*copies > 3*least {
		t.Fatalf("%d nodes: %d replicas are copied, and the minimum is %d", len(req.Nodes), copies, least)
	}
	req.Current = got
}

// newReplicas differs from [placement.Moves] in that it counts partitions without replicas too.
func newReplicas(from, to [][]string) int {
	count := 0
	for p, row := range to {
		for _, id := range row {
			if p >= len(from) || !slices.Contains(from[p], id) {
				count++
			}
		}
	}
	return count
}

// replicaSets counts the different sets of nodes.
func replicaSets(rows [][]string) int {
	sets := make(map[string]bool)
	for _, row := range rows {
		sets[strings.Join(slices.Sorted(slices.Values(row)), " ")] = true
	}
	return len(sets)
}

func wantDisjointSets(t *testing.T, req placement.Request) {
	t.Helper()
	if got, want := replicaSets(req.Current), len(req.Nodes)/req.ReplicationFactor; got != want {
		t.Fatalf("%d nodes have %d replica sets, want %d", len(req.Nodes), got, want)
	}
}

func TestTeamsKeepTheRulesOfAPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		req := drawRequest(t, size{partitions: 100, nodes: 20, weight: 5, zones: 4})
		shuffled := req
		shuffled.Nodes = rapid.Permutation(req.Nodes).Draw(t, "order")
		advance(t, &req)
		if got := planInTeams(t, shuffled); !reflect.DeepEqual(got, req.Current) {
			t.Fatalf("planned %v, in another order %v", req.Current, got)
		}
		if again := planInTeams(t, req); !reflect.DeepEqual(again, req.Current) {
			t.Fatalf("planned %v, then %v", req.Current, again)
		}
	})
}

func TestTeamsLeaveABalancedPlanAlone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		req := drawRequest(t, anySize)
		req.Current = plan(t, req)
		if got := planInTeams(t, req); !reflect.DeepEqual(got, req.Current) {
			t.Fatalf("%v became %v", req.Current, got)
		}
	})
}

func TestSetsAreDisjointAsNodesJoinOneByOne(t *testing.T) {
	const most = 24
	for _, c := range []struct{ partitions, replicas, zones int }{
		{16, 3, 1}, {64, 3, 1}, {256, 3, 1}, {256, 3, 2}, {256, 3, 3}, {1000, 3, 3}, {256, 2, 1}, {256, 2, 2},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			req := placement.Request{Partitions: c.partitions, ReplicationFactor: c.replicas}
			for nodes := 1; nodes <= most; nodes++ {
				req.Nodes = request(nodes, 1, c.zones).Nodes
				advance(t, &req)
				if nodes%c.replicas == 0 {
					wantDisjointSets(t, req)
				}
			}
		})
	}
}

func TestTheOtherTeamsStayWhenOneLeaves(t *testing.T) {
	req := request(12, 256, 3)
	advance(t, &req)
	leaving := req.Current[0]
	for i, n := range req.Nodes {
		req.Nodes[i].Drained = slices.Contains(leaving, n.ID)
	}
	advance(t, &req)
	if got := replicaSets(req.Current); got != 3 {
		t.Errorf("nine nodes have %d replica sets", got)
	}
}

func TestNodesThatJoinTogetherFormTeamsOfEqualWeight(t *testing.T) {
	req := request(3, 240, 3)
	advance(t, &req)
	req.Nodes = request(12, 1, 3).Nodes
	for _, i := range []int{3, 7, 11} {
		req.Nodes[i].Weight = 3
	}
	advance(t, &req)
	wantDisjointSets(t, req)
}

func TestReplacementsFillTheGapsInTeams(t *testing.T) {
	for _, zones := range []int{1, 3} {
		random := rand.New(rand.NewPCG(1, 2))
		req := request(12, 256, zones)
		advance(t, &req)
		for round := range 20 {
			var lost []placement.Node
			for range 1 + round%2 {
				i := random.IntN(len(req.Nodes))
				lost = append(lost, req.Nodes[i])
				req.Nodes = slices.Delete(req.Nodes, i, i+1)
				advance(t, &req)
			}
			for _, n := range lost {
				req.Nodes = append(req.Nodes, placement.Node{ID: "new-" + n.ID, Zone: n.Zone})
				advance(t, &req)
			}
			wantDisjointSets(t, req)
		}
	}
}

func TestScatteredReplicasGatherAsTheClusterGrows(t *testing.T) {
	req := request(12, 256, 3)
	req.Current = plan(t, req)
	for nodes := 13; nodes <= 27; nodes++ {
		req.Nodes = request(nodes, 1, 3).Nodes
		advance(t, &req)
	}
	wantDisjointSets(t, req)
}
