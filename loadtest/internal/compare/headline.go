package compare

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// headlineRows returns the rows of the published benchmarks for a command.
func headlineRows(c command) []row {
	versus := func(title string, ours access, peer system, theirs access) row {
		return row{headlineGroup, fmt.Sprintf("%s: %s", c, title), load{kvstore, ours, c}, load{peer, theirs, c}}
	}
	return []row{
		versus("cluster clients to Valkey", clusterClient, valkey, clusterClient),
		versus("cluster clients to etcd", clusterClient, etcd, overGRPC),
		versus("a single client to Valkey", oneClusterClient, valkey, oneClusterClient),
		versus("a single client to etcd", oneClusterClient, etcd, oneGRPCCaller),
		versus("Go client to go-redis on Valkey", goClient, valkey, autoPipelined),
		versus("50 × pipelines of 16 to Valkey", manyPipelines, singleValkey, manyPipelines),
		versus("HTTP to cluster clients", overHTTP, kvstore, clusterClient),
	}
}

// writeHeadline writes a table with the throughput, latency and CPU time of each headline load.
func (r *Result) writeHeadline(b *strings.Builder) {
	table := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\ncommand\tstore\tclient\tcallers\tops/s\tp50\tp99\tserver CPU per op")
	written := map[load]bool{}
	for _, row := range r.rows {
		for _, l := range row.loads() {
			if row.group != headlineGroup || written[l] || len(r.turns[l]) == 0 {
				continue
			}
			written[l] = true
			s := summarizeTurns(r.turns[l])
			fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%v\t%v\t%sµs\n", l.command, l.system, l.access, l.callers(r.options.Callers),
				number(s.rate), s.p50, s.p99, number(s.cpuMicros))
		}
	}
	_ = table.Flush() // writing to memory cannot fail
}

// turnSummary has the medians of the turns of a load.
type turnSummary struct {
	rate     float64
	p50, p99 time.Duration
	// cpuMicros is the CPU time of all servers for one operation.
	cpuMicros float64
}

func summarizeTurns(turns []timing.Result) turnSummary {
	var rates, p50s, p99s, cpuMicros []float64
	for _, t := range turns {
		rates = append(rates, t.Rate())
		p50s = append(p50s, float64(t.Latency.P50))
		p99s = append(p99s, float64(t.Latency.P99))
		cpuMicros = append(cpuMicros, 1e6*t.ServerCPU/float64(t.Measured))
	}
	return turnSummary{
		rate:      timing.Median(rates),
		p50:       timing.Round(time.Duration(timing.Median(p50s))),
		p99:       timing.Round(time.Duration(timing.Median(p99s))),
		cpuMicros: timing.Median(cpuMicros),
	}
}
