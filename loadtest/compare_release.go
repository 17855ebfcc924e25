package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/compare"
)

// minPairedDuration is ten ticks of the clock with which the kernel reports CPU time.
const minPairedDuration = 100 * time.Millisecond

func compareReleaseCommand(v *verdict, stdout, stderr io.Writer) *cobra.Command {
	o := compare.PairedOptions{Progress: stderr}
	cmd := &cobra.Command{
		Use:   "compare-release",
		Short: "Compare the throughput and CPU time of two kvnode binaries, with confidence intervals",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkPairedOptions(&o); err != nil {
				return &exitError{exitUsage, err}
			}
			v.success = "no request failed; speed does not affect this verdict, so check the table for regressions"
			return inDir(cmd.Context(), o.Dir, func(dir string) error {
				o.Dir = dir
				result, err := compare.RunPaired(cmd.Context(), o)
				if err != nil {
					return err
				}
				return result.WriteText(stdout)
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Baseline, "baseline", "", "path to the baseline kvnode binary (required)")
	f.StringVar(&o.Candidate, binaryFlag, besideThis("kvnode"), "path to the candidate kvnode binary")
	f.IntVar(&o.Pairs, "pairs", 30, "number of runs per binary, which must be even; quadruple it to halve the confidence intervals")
	f.DurationVar(&o.Duration, "duration", 750*time.Millisecond, "measurement time per run, for each of SET and GET")
	f.StringVar(&o.Dir, "dir", "", "directory for data and logs, on the disk to measure (default: a temporary directory)")
	return cmd
}

// checkPairedOptions validates the flags, and finds the programs that they name.
func checkPairedOptions(o *compare.PairedOptions) (err error) {
	switch {
	case o.Pairs < 2 || o.Pairs%2 != 0:
		return fmt.Errorf("--pairs is %d: use an even number of at least 2, so that each binary runs first equally often", o.Pairs)
	case o.Duration < minPairedDuration:
		return fmt.Errorf("--duration is %v: use at least %v", o.Duration, minPairedDuration)
	case o.Baseline == "":
		return errors.New("--baseline is missing: use the path of a kvnode binary, or let make bench NAME=release build one")
	}
	if o.Baseline, err = findPeer("baseline", o.Baseline, "kvnode"); err != nil {
		return err
	}
	if o.Candidate, err = findBinary(o.Candidate); err != nil {
		return err
	}
	return makeDir("dir", o.Dir)
}
