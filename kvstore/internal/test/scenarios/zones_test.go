package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// nodesIn returns the IDs of the nodes in a zone.
func (w *world) nodesIn(zone string) (ids []string) {
	for _, n := range w.Map().Nodes {
		if n.Zone == zone {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// votesByZone returns the zones of the voters as sorted letters, such as "aabbc".
func votesByZone(s *client.Status) string {
	var zones []string
	for _, n := range s.Nodes {
		if slices.Contains(s.Voters, n.ID) {
			zones = append(zones, n.Zone)
		}
	}
	slices.Sort(zones)
	return strings.Join(zones, "")
}

func TestNineNodesSurviveTheLossOfEachZone(t *testing.T) {
	need.FullSpeed(t)
	config := partitions(9)
	config.Zones = strings.Split("abcaabbcc", "")
	run(t, config, func(t *testing.T, w *world) {
		for i := 4; i <= 9; i++ {
			w.Add(fmt.Sprint("node-", i))
			w.WaitReady()
		}
		w.settle()
		w.awaitStatus("spread votes, and no warning", func(s *client.Status) bool {
			return votesByZone(s) == "aabbc" && len(s.Warnings) == 0
		})
		for _, zone := range []string{"a", "b", "c"} {
			lost := w.nodesIn(zone)
			for _, id := range lost {
				w.Kill(id)
			}
			w.setAll("key-", "without "+zone)
			w.KillAndRestart(lost...)
			w.settle()
			w.wantAll("key-", "without "+zone)
		}
	})
}

func TestStatusNamesTheWeightThatMakesZonesEqual(t *testing.T) {
	config := partitions(8)
	config.Nodes = 5
	config.Zones = []string{"a", "b", "c"}
	run(t, config, func(t *testing.T, w *world) {
		const fix = "set the weight to 2 for node-3 "
		w.awaitStatus("one warning for all nodes", func(s *client.Status) bool {
			return len(s.Warnings) == 1 && s.Warnings[0].Cluster && strings.Contains(s.Warnings[0].Message, fix)
		})
		if health := w.Get("node-2", "/health/detailed"); !strings.Contains(health, fix) {
			t.Errorf("the detailed health lacks the warning: %s", health)
		}

		must(t, "set the weight", w.operator().SetWeight(t.Context(), "node-3", 2))
		quiet := func(s *client.Status) {
			if slices.ContainsFunc(s.Warnings, func(w api.Warning) bool { return w.Cluster }) {
				t.Fatalf("the warnings are %+v", s.Warnings)
			}
		}
		w.WaitFor("the weight", func(m *clusterkit.Map) bool { return m.Node("node-3").Weight == 2 })
		quiet(w.awaitStatus("a status while copies move", func(*client.Status) bool { return true }))
		w.settle()

		for _, id := range w.nodesIn("a") {
			w.Kill(id)
		}
		w.setAll("key-", "without a")
		quiet(w.awaitStatus("a status while nodes are down", func(*client.Status) bool { return true }))
	})
}
