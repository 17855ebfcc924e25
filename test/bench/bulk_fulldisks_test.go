//go:build bench

package bench

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	diskBytes = 3300 * mib
	fullShare = 0.85
)

// TestFourthNodeRelievesFullDisks begins with three disks at 85 %. Keys and values take 60 % of each.
// The log, the tables and a plain file take the rest.
func TestFourthNodeRelievesFullDisks(t *testing.T) {
	disks := newDisks(t, 4)
	place := func(id string) (localcluster.Place, error) {
		return localcluster.Place{DataDir: filepath.Join(disks[id].Dir, "node")}, nil
	}
	data := datasetOfBytes(diskBytes*6/10, 4096)
	c := startFilled(t, localcluster.Options{Nodes: 3, Place: place}, data)
	old := c.Nodes()
	before := map[string]float64{}
	for _, n := range old {
		total, _ := diskSpace(t, n)
		must(t, "fill", disks[n.ID].Fill(int64((1-fullShare)*total)))
		before[n.ID] = usedPercent(t, n)
	}

	stored := storedMiB(old...)
	added := c.addPaused()
	c.underWrites(func() {
		record(t, "join beside full disks", seconds(func() { c.rebalance(added) }), "s")
		c.awaitShrink(old, stored*(1-freedGoal*c.movedShare(added)), freedWithin)
	})
	for _, n := range old {
		after := usedPercent(t, n)
		compare(t, "disk usage of "+n.ID+" after that join", after, "%", "before", before[n.ID])
		if after >= before[n.ID] {
			t.Errorf("the disk usage of %s has not fallen", n.ID)
		}
	}
	c.checkData(data)
}

// newDisks returns a file system for each node, by its ID.
func newDisks(t *testing.T, nodes int) map[string]*inject.Disk {
	t.Helper()
	need.Met(t, inject.LacksForDisks(t.Context()))
	disks := map[string]*inject.Disk{}
	for i := range nodes {
		d, err := inject.NewDisk(t.Context(), t.TempDir(), t.TempDir(), diskBytes)
		must(t, "disk", err)
		t.Cleanup(func() { must(t, "close", d.Close()) })
		disks[fmt.Sprint("node-", i+1)] = d
	}
	return disks
}

func diskSpace(t *testing.T, n *localcluster.Node) (total, free float64) {
	t.Helper()
	space, err := durablefs.SpaceOf(n.DataDir)
	must(t, "disk space", err)
	return float64(space.Total), float64(space.Free)
}

func usedPercent(t *testing.T, n *localcluster.Node) float64 {
	t.Helper()
	total, free := diskSpace(t, n)
	return 100 * (1 - free/total)
}

// underWrites writes new keys during a step. It fails the test if a write fails, or if a node
// rejects one for lack of space, which the client's retries would otherwise hide.
func (c *cluster) underWrites(step func()) {
	c.t.Helper()
	strict, err := client.New(client.Config{
		Endpoints:   c.Endpoints(),
		ShouldRetry: func(r client.Retry) bool { return !strings.Contains(fmt.Sprint(r.Cause), "disk") },
	})
	must(c.t, "client", err)
	defer strict.Close()
	var written atomic.Int64
	writes := timing.Load{Rate: 300, Clients: timing.Clients(8, func() error {
		_, err := strict.Set(c.ctx, fmt.Sprint("new:", written.Add(1)), make([]byte, 256))
		return err
	})}
	measureDuring(c.t, writes, step)
}
