package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/compare"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
)

const (
	// maxSweepValueBytes and maxSweepDepth bound the memory of the generator.
	maxSweepValueBytes = 1 << 20
	maxSweepDepth      = 10_000
	// maxRTT keeps the delay far below the timeouts of the nodes.
	maxRTT = 100 * time.Millisecond
)

// sweepOptions are the flags of loadtest sweep. check parses the lists into the embedded options.
type sweepOptions struct {
	compare.SweepOptions
	apis, axes, rtts       []string
	sizes, depths, clients []string
}

func sweepCommand(v *verdict, stdout io.Writer) *cobra.Command {
	var o sweepOptions
	cmd := &cobra.Command{
		Use:   "sweep",
		Short: "Find throughput cliffs by value size, pipeline depth, number of clients and overload",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(cmd.Context()); err != nil {
				return &exitError{exitUsage, err}
			}
			v.success = "no throughput cliff was found"
			var passed bool
			err := inDir(cmd.Context(), o.Dir, func(dir string) (err error) {
				o.Dir = dir
				passed, err = compare.Sweep(cmd.Context(), o.SweepOptions, stdout)
				return err
			})
			if err == nil && !passed {
				return errors.New("the sweep found a throughput cliff or failed requests: see the lines with CLIFF or FAILED")
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.apis, "apis", []string{"redis", "http", "go"}, "comma-separated APIs to measure")
	f.StringSliceVar(&o.axes, "axes", []string{"size", "batch-size", "depth", "clients", "heavy-clients", "overload"},
		"comma-separated parameters to vary for each API")
	f.StringSliceVar(&o.rtts, "rtt", []string{"0", "2ms"}, "comma-separated round-trip times to add between nodes and to clients; values above 0 require root")
	f.StringSliceVar(&o.sizes, "sizes", []string{"16", "1kB", "4kB", "32kB", "256kB", "1MB"}, "value sizes for the size and batch-size axes")
	f.StringSliceVar(&o.depths, "depths", []string{"1", "10", "100", "1000"}, "pipeline depths for the depth axis")
	f.StringSliceVar(&o.clients, "clients", []string{"1", "10", "100", "1000"}, "client counts for the clients and heavy-clients axes")
	f.BoolVar(&o.Reads, "reads", false, "measure reads instead of writes")
	f.DurationVar(&o.Duration, "duration", 750*time.Millisecond, "measurement time per data point; tripled for the heavy-clients and overload axes")
	f.StringVar(&o.Binary, binaryFlag, besideThis("kvnode"), "path to the kvnode binary")
	f.StringArrayVar(&o.Env, "env", nil, "kvnode setting as NAME=value; can be repeated")
	f.StringVar(&o.Dir, "dir", "", "directory for data and logs, on the disk to measure (default: a temporary directory)")
	return cmd
}

// check validates the flags, and finds kvnode.
func (o *sweepOptions) check(ctx context.Context) (err error) {
	if o.Duration <= 0 {
		return fmt.Errorf("--duration is %v: use more than 0", o.Duration)
	}
	if o.APIs, err = parseChoices("apis", o.apis, compare.APIs); err != nil {
		return err
	}
	if o.Axes, err = parseChoices("axes", o.axes, compare.Axes); err != nil {
		return err
	}
	if o.RTTs, err = parseAscending("rtt", o.rtts, cli.ParseDuration, 0, maxRTT); err != nil {
		return err
	}
	if o.Sizes, err = parseAscending("sizes", o.sizes, cli.ParseSize[int], compare.MinValueBytes, maxSweepValueBytes); err != nil {
		return err
	}
	if o.Depths, err = parseAscending("depths", o.depths, cli.ParseInt[int], 1, maxSweepDepth); err != nil {
		return err
	}
	if o.Clients, err = parseAscending("clients", o.clients, cli.ParseInt[int], 1, mostCallers); err != nil {
		return err
	}
	if err := checkNodeEnv(o.Env); err != nil {
		return err
	}
	if o.Binary, err = findBinary(o.Binary); err != nil {
		return err
	}
	if rtt := slices.Max(o.RTTs); rtt > 0 {
		if reason := cable.Lacks(ctx); reason != "" {
			return fmt.Errorf("--rtt has %v, but %s: use --rtt 0", rtt, reason)
		}
	}
	return makeDir("dir", o.Dir)
}

// parseChoices parses the list of a flag whose values must be among the choices.
func parseChoices[T ~string](flag string, texts []string, choices []T) ([]T, error) {
	if len(texts) == 0 {
		return nil, fmt.Errorf("--%s is empty: use some of %v", flag, choices)
	}
	var chosen []T
	for _, text := range texts {
		if !slices.Contains(choices, T(text)) {
			return nil, fmt.Errorf("--%s has %q: use some of %v", flag, text, choices)
		}
		chosen = append(chosen, T(text))
	}
	return chosen, nil
}

// parseAscending parses the list of a flag, and returns its distinct values in ascending order.
func parseAscending[T int | time.Duration](flag string, texts []string, parse func(string) (T, error), low, high T) ([]T, error) {
	if len(texts) == 0 {
		return nil, fmt.Errorf("--%s is empty: use values from %v to %v", flag, low, high)
	}
	var values []T
	for _, text := range texts {
		value, err := parse(text)
		if err != nil || value < low || value > high {
			return nil, fmt.Errorf("--%s has %q: use values from %v to %v", flag, text, low, high)
		}
		values = append(values, value)
	}
	slices.Sort(values)
	return slices.Compact(values), nil
}
