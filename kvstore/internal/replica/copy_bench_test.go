package replica_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// BenchmarkCopy measures an unthrottled copy of a partition between two nodes
// over HTTP. It reports the time until the snapshot is installed, and until the
// copy is in sync. BenchmarkBadgerAlone in package storage moves the same
// bytes.
func BenchmarkCopy(b *testing.B) {
	for _, size := range []int{256, 4096} {
		b.Run(fmt.Sprintf("values=%d", size), func(b *testing.B) { benchmarkCopy(b, 64<<20/size, size) })
	}
}

func benchmarkCopy(b *testing.B, items, size int) {
	c := storetest.NewControl(b, 1, "a", "c")
	alone := []clusterkit.Member{storetest.MemberOn("a", 1)}
	c.Update(func(m *clusterkit.Map) {
		p := &m.Partitions[0]
		p.Members, p.InSync, p.Epoch, m.Config.MinInSync = alone, alone, 2, 1
	})
	source := storetest.NewNode(b, c, "a")
	source.UseRealMachine()
	value := bytes.Repeat([]byte("v"), size)
	storetest.FillWith(b, source, items, func(int) []byte { return value })
	source.Start()
	var unbounded int64
	if err := source.Migrations.Throttle(b.Context(), api.Throttle{BytesPerSecond: &unbounded}); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(items * size))
	var inSync time.Duration
	incarnation := uint64(1)
	for b.Loop() {
		b.StopTimer()
		target := storetest.NewNode(b, c, "c")
		target.UseRealMachine()
		incarnation++
		target.Cluster.Session.Store(incarnation)
		target.Start()
		pause(c, true)
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = append(alone[:1:1], storetest.MemberOn("c", incarnation))
			return true
		})
		await.True(b, "the copy waits", func() bool { return target.Migration().Waiting != "" })
		began := time.Now()
		b.StartTimer()
		pause(c, false)
		await.True(b, "the snapshot is there", func() bool {
			phase := target.Migration().Phase
			return phase != "copying snapshot" && phase != "waiting"
		})
		b.StopTimer()
		c.WaitInSync(b, 2)
		inSync += time.Since(began)
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members, p.InSync = alone, alone
			return true
		})
		target.Kill()
		b.StartTimer()
	}
	b.ReportMetric(float64(inSync.Milliseconds())/float64(b.N), "ms-until-in-sync")
}
