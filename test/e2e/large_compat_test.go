//go:build compat

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// largeLists has the elements of lists by key. Each element exceeds 1 MiB.
type largeLists map[string][]string

// push appends to one list in each partition, in a single large request through the node.
func (l largeLists) push(m *mixedCluster, node int) {
	m.t.Helper()
	_, err := m.redisOn(node).TxPipelined(m.ctx, func(tx redis.Pipeliner) error {
		for partition := range mixedPartitions {
			key := keyInPartition(partition, "list")
			element := strings.Repeat(fmt.Sprint(partition, len(l[key])), 400_000)
			l[key] = append(l[key], element)
			tx.RPush(m.ctx, key, element)
		}
		return nil
	})
	must(m.t, "push large elements", err)
}

func (l largeLists) check(t *testing.T, cl *redis.Client) {
	t.Helper()
	for key, want := range l {
		got, err := cl.LRange(t.Context(), key, 0, -1).Result()
		must(t, "read "+key, err)
		if !slices.Equal(got, want) {
			t.Fatalf("%s is %.12q, want %.12q", key, got, want)
		}
	}
}

// TestCompatLargeRequestsCrossReleases sends large requests through old and new nodes of one cluster.
func TestCompatLargeRequestsCrossReleases(t *testing.T) {
	t.Parallel()
	m := startMixed(t)
	lists := largeLists{}
	lists.push(m, 0)
	for _, node := range allNodes {
		m.restart(node, syscall.SIGKILL, true)
		// Node 0 is upgraded first, and node 2 last.
		lists.push(m, 0)
		lists.check(t, m.redisOn(2))
		lists.push(m, 2)
		lists.check(t, m.redisOn(0))
	}
	harness.Ctl(t, m.ctx, m.Cluster, "partition", "verify", "--all")
}
