package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// historyProblems describes each outcome that fails the command.
var historyProblems = map[check.Outcome]string{
	check.Violated: "has consistency violations",
	check.Unproved: "is inconclusive",
	check.NotRun:   "has no successful operations",
}

func checkCommand(v *verdict, stdout io.Writer) *cobra.Command {
	o := check.Options{Timeout: time.Minute}
	cmd := &cobra.Command{
		Use:   "check HISTORY.jsonl...",
		Short: "Check recorded histories for linearizability",
		Long: "Check recorded histories for linearizability, per key or group of keys. Also detects lost,\n" +
			"duplicated, torn and phantom writes, and stale reads. \"loadtest faults --out DIR\" records a history.",
		Args: func(cmd *cobra.Command, paths []string) error {
			if len(paths) == 0 {
				return fmt.Errorf("HISTORY.jsonl is missing: %s", cmd.UseLine())
			}
			return nil
		},
		RunE: func(_ *cobra.Command, paths []string) error {
			if o.Timeout <= 0 {
				return &exitError{exitUsage, fmt.Errorf("--timeout is %v: use more than 0", o.Timeout)}
			}
			var problems []string
			for _, path := range paths {
				outcome, err := checkFile(stdout, path, o)
				if err != nil {
					return err
				}
				if outcome != check.Passed {
					problems = append(problems, path+" "+historyProblems[outcome])
				}
			}
			if len(problems) > 0 {
				return fmt.Errorf("not every history passed: %s", strings.Join(problems, "; "))
			}
			v.success = fmt.Sprintf("every history is linearizable (%d checked)", len(paths))
			return nil
		},
	}
	cmd.Flags().DurationVar(&o.Timeout, "timeout", o.Timeout, "timeout for checking each key")
	cmd.Flags().StringVar(&o.Dir, "save", o.Dir, "save the history and a visualization of each failing key in this directory")
	return cmd
}

func checkFile(stdout io.Writer, path string, o check.Options) (check.Outcome, error) {
	ops, err := check.ReadHistoryFile(path)
	if err != nil {
		return "", &exitError{exitUsage, err}
	}
	v, err := check.History(ops, o)
	if err != nil {
		return "", &exitError{exitUsage, fmt.Errorf("%s: %w", path, err)}
	}
	fmt.Fprintln(stdout, path)
	_, err = v.WriteTo(stdout)
	return v.Outcome(), err
}
