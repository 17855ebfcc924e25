package compare

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	pairedClients    = 64
	pairedValueBytes = 256
	// pairedSetKeys is so large that few SETs of a run replace a value before it reaches the storage.
	pairedSetKeys = 100_000
	// pairedGetKeys is small, because each run has to write these keys first.
	pairedGetKeys = 3000
)

// PairedOptions configure [RunPaired].
type PairedOptions struct {
	// Baseline and Candidate are the paths of two kvnode programs.
	Baseline, Candidate string
	// Pairs is the number of runs of each program, at least 2.
	Pairs int
	// Duration is the measured time of each load in a run.
	Duration time.Duration
	// Dir receives the data and logs of the nodes. Only those of a failed run are kept.
	Dir string
	// Progress receives a line for each run.
	Progress io.Writer
}

// requestCost is the elapsed time and the CPU time of all nodes, divided by the number of requests.
type requestCost struct{ seconds, cpuSeconds float64 }

func (c requestCost) throughput() float64 { return 1 / c.seconds }

func (c requestCost) cpuMicros() float64 { return c.cpuSeconds * 1e6 }

func (c requestCost) String() string {
	return fmt.Sprintf("%s/s, %.1f µs", number(c.throughput()), c.cpuMicros())
}

// runCosts is the result of one run. storedSet is set plus its deferred storage work.
type runCosts struct{ set, storedSet, get requestCost }

// RunPaired compares two kvnode programs in pairs of short runs. Each run has a new cluster, and only
// one cluster exists at a time. The order is AB, BA, AB and so on, so that a drift in the machine's
// speed favors neither program. A failed request ends the comparison with an error.
func RunPaired(ctx context.Context, o PairedOptions) (*PairedResult, error) {
	result := &PairedResult{options: o}
	type side struct {
		name   string
		binary string
		runs   *[]runCosts
	}
	baseline := side{"baseline", o.Baseline, &result.baseline}
	candidate := side{"candidate", o.Candidate, &result.candidate}
	for round, side := range timing.Alternate(o.Pairs, baseline, candidate) {
		pair := round + 1
		costs, err := o.runOnce(ctx, side.binary)
		if err != nil {
			return nil, fmt.Errorf("pair %d, %s: %w", pair, side.name, err)
		}
		*side.runs = append(*side.runs, costs)
		fmt.Fprintf(o.Progress, "pair %d of %d  %-9s  SET %v  with storage %v  GET %v\n", pair, o.Pairs, side.name, costs.set, costs.storedSet, costs.get)
	}
	return result, nil
}

// runOnce measures a new cluster of one program.
func (o PairedOptions) runOnce(ctx context.Context, binary string) (costs runCosts, err error) {
	err = withCluster(ctx, Options{Binary: binary, Dir: o.Dir, ValueBytes: pairedValueBytes}, 0, func(s *servers) (err error) {
		costs, err = o.measureCluster(ctx, s)
		return err
	})
	return costs, err
}

// measureCluster measures SET, the storage work that the SETs have deferred, and then GET.
func (o PairedOptions) measureCluster(ctx context.Context, s *servers) (runCosts, error) {
	getKeys := newKeySpace(pairedGetKeys, pairedValueBytes)
	if err := fill(ctx, s, getKeys); err != nil {
		return runCosts{}, fmt.Errorf("write the keys: %w", err)
	}
	sets, err := o.measureLoad(ctx, s, set, newKeySpace(pairedSetKeys, pairedValueBytes))
	if err != nil {
		return runCosts{}, err
	}
	// The flush also stores the writes of the fill and the warm-up, so they share its cost.
	flush, err := measureFlush(ctx, s, getKeys.count()+sets.Acknowledged)
	if err != nil {
		return runCosts{}, fmt.Errorf("flush the writes: %w", err)
	}
	gets, err := o.measureLoad(ctx, s, get, getKeys)
	if err != nil {
		return runCosts{}, err
	}
	costs := runCosts{set: requestCostOf(sets), get: requestCostOf(gets)}
	costs.storedSet = requestCost{
		seconds:    costs.set.seconds + flush.seconds,
		cpuSeconds: costs.set.cpuSeconds + flush.cpuSeconds,
	}
	return costs, nil
}

// measureLoad runs Redis Cluster clients with one command. It returns an error if a request fails.
func (o PairedOptions) measureLoad(ctx context.Context, s *servers, cmd command, keys *keySpace) (timing.Result, error) {
	c := comparison{
		Options: Options{Callers: pairedClients, WarmUp: o.Duration / 5},
		keys:    keys,
		servers: map[system]*servers{kvstore: s},
	}
	t, err := c.turn(ctx, load{system: kvstore, access: clusterClient, command: cmd}, o.Duration)
	switch {
	case err != nil:
		return t, fmt.Errorf("%s: %w", cmd, err)
	case t.Failed > 0:
		return t, fmt.Errorf("%d %s requests failed: %w", t.Failed, cmd, t.FirstError)
	case t.Measured == 0 || t.ServerCPU == 0:
		return t, fmt.Errorf("too few %s requests completed in %v: use a longer --duration", cmd, o.Duration)
	default:
		return t, nil
	}
}

func requestCostOf(t timing.Result) requestCost {
	return costPerRequest(t.Elapsed, t.ServerCPU, float64(t.Measured))
}

func costPerRequest(elapsed time.Duration, cpu, requests float64) requestCost {
	return requestCost{seconds: elapsed.Seconds() / requests, cpuSeconds: cpu / requests}
}
