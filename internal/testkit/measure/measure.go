// Package measure reports throughput, latency and CPU time of benchmarks. The
// CPU time is that of the whole process. It limits the throughput of a machine
// once nothing else does.
package measure

import (
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Clients calls do b.N times from the given number of concurrent clients, and
// reports metrics per operation. operations is the number of operations in one
// call. do receives the number of the client, from 0, and the number of the
// call, from 1.
func Clients(b *testing.B, clients, operations int, do func(client, call int) error) {
	b.Helper()
	var next atomic.Int64
	histograms := make([]*hdrhistogram.Histogram, clients)
	before := cpu(b)
	b.ReportAllocs()
	b.ResetTimer()
	var wg sync.WaitGroup
	for c := range clients {
		histograms[c] = hdrhistogram.New(1, int64(time.Minute/time.Microsecond), 3)
		wg.Go(func() {
			for {
				call := int(next.Add(1))
				if call > b.N {
					return
				}
				start := time.Now()
				if err := do(c, call); err != nil {
					b.Error(err)
					return
				}
				_ = histograms[c].RecordValue(time.Since(start).Microseconds())
			}
		})
	}
	wg.Wait()
	b.StopTimer()
	total := histograms[0]
	for _, h := range histograms[1:] {
		total.Merge(h)
	}
	done := float64(b.N * operations)
	b.ReportMetric(done/b.Elapsed().Seconds(), "ops/s")
	b.ReportMetric(float64(total.ValueAtQuantile(50)), "p50-us")
	b.ReportMetric(float64(total.ValueAtQuantile(99)), "p99-us")
	b.ReportMetric((cpu(b)-before).Seconds()*100_000/done, "cpu-s/100k")
}

func cpu(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
