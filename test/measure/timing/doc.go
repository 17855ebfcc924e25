// Package timing is the benchmark driver of the load tester, the system benchmarks and the
// microbenchmarks. It knows no store and no protocol.
//
//   - A [Loop] decides when requests start: in a closed loop, or at the fixed rate of an open loop.
//     [Repeat] and [Each] are short forms of the closed loop.
//   - A [Recorder] collects the outcomes and the [Latencies] of the requests.
//   - A [Load] runs clients in a loop with a recorder. It measures their throughput and the CPU time
//     of the servers.
//   - [Alternate] orders the runs of a comparison, so that a drift in the machine's speed favors no side.
//   - A [Table] collects the results of the runs, and prints their medians and ratios.
//
// A comparison of two servers looks like this:
//
//	for _, server := range Alternate(3, "old", "new") {
//		load := Load{Clients: Clients(64, clientOf(server))}
//		result, err := load.For(ctx, time.Second, 5*time.Second)
//		...
//		table.Add("SET on "+server, result.Rate(), "requests/s")
//	}
package timing
