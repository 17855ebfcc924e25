//go:build compat

package e2e

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// mixedCluster has three nodes, which begin with the last release and change their programs one by one.
// Each node leads one partition. So a test that uses every node with every partition has each
// release on both sides of a call.
type mixedCluster struct {
	*localcluster.Cluster
	t   *testing.T
	ctx context.Context
	old string
	// upgraded says for each node whether it runs today's program.
	upgraded [3]bool
}

const mixedPartitions = 3

var allNodes = []int{0, 1, 2}

func startMixed(t *testing.T) *mixedCluster {
	t.Helper()
	old := lastRelease(t).kvnode
	m := &mixedCluster{t: t, ctx: harness.Within(t, 8*time.Minute), old: old}
	m.Cluster = harness.NewCluster(t, len(allNodes), fmt.Sprint("PARTITION_COUNT=", mixedPartitions))
	for i := range m.Nodes() {
		m.Install(i, m.old)
		must(t, "start", m.Restart(m.ctx, i))
	}
	m.settle()
	return m
}

// settle waits until all copies are in sync, and every node leads its partition.
func (m *mixedCluster) settle() {
	m.t.Helper()
	must(m.t, "wait", m.WaitInSync(m.ctx))
	harness.Ctl(m.t, m.ctx, m.Cluster, "cluster", "wait", "--for", "balanced")
}

// restart ends a node with a signal, and starts today's program or the old one. After the last
// node's upgrade, it waits for the change of the protocol too.
func (m *mixedCluster) restart(node int, signal syscall.Signal, upgraded bool) {
	m.t.Helper()
	m.t.Logf("%s is %v, and returns upgraded: %t", m.Nodes()[node].ID, signal, upgraded)
	end := m.Stop
	if signal == syscall.SIGKILL {
		end = m.Kill9
	}
	must(m.t, "stop", end(m.ctx, node))
	binary := m.old
	if upgraded {
		binary = kvnode
	}
	m.Install(node, binary)
	must(m.t, "restart", m.Restart(m.ctx, node))
	m.settle()
	m.upgraded[node] = upgraded
	if !slices.Contains(m.upgraded[:], false) {
		await.True(m.t, "the latest protocol version", func() bool {
			status, err := m.Status(m.ctx)
			return err == nil && status.Protocol == protocol.Latest
		})
	}
}

// redisOn returns a Redis client that uses only one node, repeats nothing, and waits without a limit.
// The caller closes it.
func (m *mixedCluster) redisOn(node int) *redis.Client {
	cl := redis.NewClient(&redis.Options{Addr: m.Nodes()[node].RESPAddr, MaxRetries: -1, ReadTimeout: -1, PoolSize: 64})
	m.t.Cleanup(func() { _ = cl.Close() }) // it is still open only if the test has failed
	return cl
}

// keyInPartition returns a key of a partition of a mixedCluster that begins with the prefix.
func keyInPartition(partition int, prefix string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint(prefix, "/", i)
		if topology.PartitionOf(topology.HashCRC16Slots, key, mixedPartitions) == partition%mixedPartitions {
			return key
		}
	}
}

// nodesExcept returns the nodes that keep running while one restarts.
func nodesExcept(node int) []int {
	return []int{(node + 1) % len(allNodes), (node + 2) % len(allNodes)}
}
