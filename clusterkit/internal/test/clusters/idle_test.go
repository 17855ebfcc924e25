package clusters_test

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// pageWrites returns how many pages the node has written to the file of its Raft log.
func pageWrites(ck *clusterkit.ClusterKit) int64 {
	stats := raftDB(ck).Stats()
	return stats.TxStats.GetWrite()
}

func TestIdleNodesKeepTheirLeasesWithoutWritingTheirLogs(t *testing.T) {
	inCluster(t, clustertest.Config{Cluster: fourPartitions}, func(t *testing.T, c *clustertest.Cluster) {
		const seconds = 20
		before := map[string]int64{}
		for _, ck := range c.Nodes() {
			before[ck.GetMyNodeID()] = pageWrites(ck)
		}
		for range seconds * 10 {
			<-time.After(100 * time.Millisecond)
			if slices.ContainsFunc(c.Nodes(), func(ck *clusterkit.ClusterKit) bool { return !ck.HoldsLease() }) {
				t.Fatal("a node has lost its lease")
			}
		}
		for _, ck := range c.Nodes() {
			if pages := pageWrites(ck) - before[ck.GetMyNodeID()]; pages > 0 {
				t.Errorf("%s has written %d pages of its log in %d seconds", ck.GetMyNodeID(), pages, seconds)
			}
		}
	})
}

func TestAHealthyFirstStartLogsNoWarning(t *testing.T) {
	var log lockedBuffer
	config := clustertest.Config{Nodes: 6, Cluster: clusterkit.Config{PartitionCount: 32}, Options: func(o *clusterkit.Options) {
		o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}}
	inCluster(t, config, func(t *testing.T, _ *clustertest.Cluster) {
		<-time.After(5 * time.Second)
		if log.String() != "" {
			t.Error(log.String())
		}
	})
}

func TestAnIdleNodeNoticesThatItsDiskHangs(t *testing.T) {
	need.Time(t)
	t.Parallel()
	c := clustertest.New(t, clustertest.Config{Nodes: 1})
	ck := c.Node("node-1")
	release := sync.OnceFunc(hangDisk(t, ck))
	defer release()
	c.Eventually("the end of the lease", func() bool { return !ck.HoldsLease() })
	c.Eventually("the warning", func() bool { return strings.Contains(strings.Join(ck.Warnings(), ""), "repair the disk") })
	release()
	c.Eventually("the return of the node", func() bool { return ck.HoldsLease() && len(ck.Warnings()) == 0 })
}
