package busy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// start starts the nodes a, b and c, and fills their windows. Those that are named lack the feature.
func start(t *testing.T, without ...string) map[string]*storetest.Node {
	ids := []string{"a", "b", "c"}
	nodes := storetest.StartEach(t, storetest.NewControl(t, 6, ids...), ids, func(n *storetest.Node) {
		if !slices.Contains(without, n.ID) {
			n.NewFeature = func(c *core.Core) (feature.Feature, error) { return New(c), nil }
		}
	})
	<-time.After(windowSeconds * time.Second)
	return nodes
}

// busyOf waits for the end of the current second, and asks a node.
func busyOf(t *testing.T, n *storetest.Node) (busy api.Busy) {
	t.Helper()
	<-time.After(2 * time.Second)
	answer := n.Fetch(http.MethodGet, kvwire.PathBusy, "")
	if err := json.Unmarshal([]byte(strings.TrimPrefix(answer, "200 ")), &busy); err != nil {
		t.Fatalf("%s: %v", answer, err)
	}
	return busy
}

// keyIn returns a key of a partition.
func keyIn(n *storetest.Node, partition int) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("k", i)
		if p, _ := n.Router.Partition([]byte(key)); p == partition {
			return key
		}
	}
}

// requests returns the reads and writes in a whole window.
func requests(r api.Rates) string {
	return fmt.Sprintf("%.0f/%.0f", r.Reads*windowSeconds, r.Writes*windowSeconds)
}

func TestEachCommandCountsOnceForEachOfItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := start(t)
		x, y, z := keyIn(nodes["a"], 0), keyIn(nodes["a"], 1), keyIn(nodes["a"], 5)
		for _, n := range nodes {
			n.Redis().Do("INCR " + y)
		}
		redis := nodes["a"].Redis()
		redis.Want("OK", "MSET "+x+" 1 "+y+" 1 "+z+" 1")
		redis.Want("1 1 1", "MGET "+x+" "+y+" "+z)
		redis.Want("1 2 2", "GET "+x, "INCR "+z, "GET "+z)
		nodes["c"].Want(y, "1")

		busy := busyOf(t, nodes["b"])
		var keys, partitions []string
		for _, key := range busy.Keys {
			keys = append(keys, fmt.Sprintf("%s %s %s", key.Key, key.Partition, requests(key.Rates)))
		}
		for _, p := range busy.Partitions {
			partitions = append(partitions, p.Partition+" "+requests(p.Rates))
		}
		if want := []string{y + " partition-1 2/4", z + " partition-5 2/2", x + " partition-0 2/1"}; !slices.Equal(keys, want) {
			t.Errorf("the keys are %q, want %q", keys, want)
		}
		want := []string{"partition-1 2/4", "partition-5 2/2", "partition-0 2/1", "partition-2 0/0", "partition-3 0/0", "partition-4 0/0"}
		if !slices.Equal(partitions, want) || len(busy.Missing) > 0 {
			t.Errorf("the partitions are %q without %v, want %q", partitions, busy.Missing, want)
		}

		<-time.After(windowSeconds * time.Second)
		if later := busyOf(t, nodes["b"]); len(later.Keys) > 0 || later.Partitions[0].Total() > 0 {
			t.Errorf("old requests still count: %+v", later)
		}
		if got := nodes["a"].Fetch(http.MethodGet, kvwire.PathBusy+"?limit=0", ""); !strings.HasPrefix(got, "400 ") || !strings.Contains(got, "from 1 to 100") {
			t.Errorf("the limit 0 gets %s", got)
		}
	})
}

func TestNodesWithoutAReportLeaveAPartialResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := start(t, "b")
		for partition := range 6 {
			nodes["a"].Set(keyIn(nodes["a"], partition), "v")
		}
		nodes["c"].Kill()

		busy := busyOf(t, nodes["a"])
		want := []api.MissingNode{{Node: "b", Reason: "it is not responding"}, {Node: "c", Reason: "it is not responding"}}
		if !slices.Equal(busy.Missing, want) || len(busy.Keys) != 2 {
			t.Errorf("%d keys, and %v are missing, want 2 and %v", len(busy.Keys), busy.Missing, want)
		}
		for _, p := range busy.Partitions {
			if known := p.Primary == "a"; p.Unknown == known || (p.Writes > 0) != known {
				t.Errorf("%+v", p)
			}
		}
	})
}
