//go:build compat

package e2e

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// The limits of release 0.3.0 hold on every node until the last one is upgraded.
func TestCompatLargeRequests(t *testing.T) {
	eachRelease(t, protocol.Collections, func(t *testing.T, r release.Release) {
		if r.Protocol >= protocol.LargeRequests {
			t.Skip("the release has large requests")
		}
		m := startMixed(t, r)
		keys := []string{keyInPartition(0, "large"), keyInPartition(1, "large"), keyInPartition(2, "large")}
		// requests are too large in different ways: one value, one partition, and several partitions.
		requests := func(node int) (errs []error) {
			cl := m.redisOn(node)
			inOne := func(key string) error {
				_, err := cl.TxPipelined(m.ctx, func(p redis.Pipeliner) error {
					for i := range 3 {
						p.SetRange(m.ctx, fmt.Sprintf("{%s}%d", key, i), 999_999, "x")
					}
					return nil
				})
				return err
			}
			for _, key := range keys {
				errs = append(errs, cl.Set(m.ctx, key, strings.Repeat("v", 1<<20), 0).Err(), inOne(key))
			}
			megabyte := strings.Repeat("v", 1_000_000)
			return append(errs, cl.MSet(m.ctx, keys[0], megabyte, keys[1], megabyte, keys[2], megabyte).Err())
		}

		m.restart(0, syscall.SIGTERM, true)
		m.restart(1, syscall.SIGTERM, true)
		for _, node := range allNodes {
			for i, err := range requests(node) {
				if err == nil || !strings.HasPrefix(err.Error(), "LIMIT") {
					t.Errorf("request %d on node %d during the upgrade: %v", i, node, err)
				}
			}
		}
		if stored := m.redisOn(0).DBSize(m.ctx).Val(); stored != 0 {
			t.Errorf("the refused requests have written %d keys", stored)
		}

		m.restart(2, syscall.SIGTERM, true)
		for _, node := range allNodes {
			await.True(t, "the node to know of the upgrade", func() bool { return m.redisOn(node).SetRange(m.ctx, keys[0], 1<<20, "x").Err() == nil })
			for i, err := range requests(node) {
				if err != nil {
					t.Errorf("request %d on node %d after the upgrade: %v", i, node, err)
				}
			}
		}
	})
}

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
// Today's kvctl then restores the backup that the release took before the upgrade.
func TestCompatLargeRequestsCrossReleases(t *testing.T) {
	eachRelease(t, protocol.LargeRequests, func(t *testing.T, r release.Release) {
		m := startMixed(t, r)
		lists := largeLists{}
		lists.push(m, 0)
		backedUp := maps.Clone(lists)
		backup := t.TempDir()
		out, err := exec.CommandContext(m.ctx, programsOf(t, r).kvctl, "backup", backup, "--endpoints", m.Endpoints()[0]).CombinedOutput()
		must(t, "backup: "+string(out), err)

		for _, node := range allNodes {
			m.restart(node, syscall.SIGKILL, true)
			// Node 0 is upgraded first, and node 2 last.
			lists.push(m, 0)
			lists.check(t, m.redisOn(2))
			lists.push(m, 2)
			lists.check(t, m.redisOn(0))
		}
		harness.Ctl(t, m.ctx, m.Cluster, "partition", "verify", "--all")

		for key := range lists {
			must(t, "delete", m.redisOn(0).Del(m.ctx, key).Err())
		}
		harness.Ctl(t, m.ctx, m.Cluster, "restore", backup)
		backedUp.check(t, m.redisOn(0))
	})
}
