package timing

import (
	"fmt"
	"sync/atomic"
	"testing"
)

// This file runs a Go benchmark with concurrent clients. It reports their throughput and
// latency, and the CPU time of the whole process. That limits the throughput of a machine
// once nothing else does.

// RunClients calls do b.N times from the given number of concurrent clients, and
// reports metrics per operation. operations is the number of operations in one
// call. do receives the number of the client, from 0, and the number of the
// call, from 1.
func RunClients(b *testing.B, clients, operations int, do func(client, call int) error) {
	b.Helper()
	var next atomic.Int64
	load := Load{ToCompletion: true}
	for client := range clients {
		load.Clients = append(load.Clients, func() (int, error) {
			call := int(next.Add(1))
			if call > b.N {
				return 0, ErrBroken // no operation has failed, but this client is done
			}
			if err := do(client, call); err != nil {
				b.Error(err)
				return operations, fmt.Errorf("%w: %w", ErrBroken, err)
			}
			return operations, nil
		})
	}
	b.ReportAllocs()
	b.ResetTimer()
	result, err := load.Start(b.Context()).Wait()
	b.StopTimer()
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(result.Rate(), "ops/s")
	b.ReportMetric(float64(result.Latency.P50.Microseconds()), "p50-us")
	b.ReportMetric(float64(result.Latency.P99.Microseconds()), "p99-us")
	b.ReportMetric(result.Per100k(result.GeneratorCPU), "cpu-s/100k")
}
