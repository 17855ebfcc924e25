package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/workers"
)

// mostDemoJobs limits --jobs, because the demonstration keeps every job in memory.
const mostDemoJobs = 1_000_000

const queueDemoSetup = `%s runs %d jobs per row, and the fault is injected halfway through.
The producer enqueues up to %d jobs per second and each job takes %v, so a backlog builds up.

ClusterKit runs three nodes with default settings; "the primary" is that of the queue's partition.
Redis runs a primary and a replica with appendfsync always, and the replica is promoted immediately.
Clients use a single address, which is routed to a surviving server after the kill. On ClusterKit,
they are connected to a surviving node unless the scenario says otherwise.

`

const queueDemoLimits = `
"lost" counts jobs that were acknowledged to the producer but never ran. "errors" counts jobs whose
enqueue returned an error. Sidekiq retries a command after a connection failure, so a job can run
twice on any store.

Sidekiq pops a job before running it. On any store, each worker thread can therefore lose one job
if the worker dies or its connection breaks before the reply arrives.
`

const queueDemoRow = "  %-14s %12v %7v %10v %7v\n"

// queueDemo has the flags of loadtest demo-queues.
type queueDemo struct {
	workers.DemoOptions
	scenarios     []string
	kvnode, redis string
	stdout        io.Writer
}

func queueDemoCommand(v *verdict, stdout io.Writer) *cobra.Command {
	d := &queueDemo{stdout: stdout}
	cmd := &cobra.Command{
		Use:   "demo-queues",
		Short: "Count the Sidekiq jobs lost in a failover, on ClusterKit and on Redis",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := d.check(cmd.Context()); err != nil {
				return &exitError{exitUsage, err}
			}
			v.success = "ClusterKit lost no acknowledged job beyond those that Sidekiq itself can drop"
			return inDir(cmd.Context(), "", func(dir string) error { return d.play(cmd.Context(), dir) })
		},
	}
	f := cmd.Flags()
	f.IntVar(&d.Jobs, "jobs", 10_000, "number of jobs per run")
	f.StringSliceVar(&d.scenarios, "scenarios", scenarioNames(), "comma-separated failure scenarios to run")
	f.StringVar(&d.redis, "redis", "", "path to redis-server or its directory (default: search PATH)")
	f.StringVar(&d.kvnode, binaryFlag, besideThis("kvnode"), "path to the kvnode binary")
	return cmd
}

func scenarioNames() []string {
	var names []string
	for _, s := range workers.Scenarios {
		names = append(names, s.Name)
	}
	return names
}

// check validates the flags, and finds the programs.
func (d *queueDemo) check(ctx context.Context) (err error) {
	if d.Jobs < 1 || d.Jobs > mostDemoJobs {
		return fmt.Errorf("--jobs is %d: use 1 to %d", d.Jobs, mostDemoJobs)
	}
	known := scenarioNames()
	if len(d.scenarios) == 0 {
		return fmt.Errorf("--scenarios is empty: use some of: %s", strings.Join(known, ", "))
	}
	for _, name := range d.scenarios {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--scenarios has %q: use some of: %s", name, strings.Join(known, ", "))
		}
	}
	if d.redis, err = findRedis(d.redis); err != nil {
		return err
	}
	if d.kvnode, err = findBinary(d.kvnode); err != nil {
		return err
	}
	d.Library, err = workers.Sidekiq.Find(ctx)
	return err
}

// play prints a row for each scenario and store. It fails if this store has lost a job.
func (d *queueDemo) play(ctx context.Context, dir string) error {
	fmt.Fprintf(d.stdout, queueDemoSetup, d.Library, d.Jobs, workers.JobsPerSecond, workers.JobTime)
	fmt.Fprintf(d.stdout, queueDemoRow, "", "acknowledged", "lost", "ran twice", "errors")
	var losses []error
	for _, s := range workers.Scenarios {
		if !slices.Contains(d.scenarios, s.Name) {
			continue
		}
		fmt.Fprintln(d.stdout, s.Title)
		lost, err := d.playOnBoth(ctx, s, filepath.Join(dir, s.Name))
		if err != nil {
			return fmt.Errorf("%s: %w", s.Title, err)
		}
		if lost > s.MayLose() {
			losses = append(losses, fmt.Errorf("%s: ClusterKit lost %d jobs, and Sidekiq accounts for at most %d", s.Title, lost, s.MayLose()))
		} else if err := os.RemoveAll(filepath.Join(dir, s.Name)); err != nil {
			return err
		}
	}
	fmt.Fprint(d.stdout, queueDemoLimits)
	return errors.Join(losses...)
}

// playOnBoth runs a scenario on both stores, and returns the number of jobs that were lost on this one.
func (d *queueDemo) playOnBoth(ctx context.Context, s workers.Scenario, dir string) (lost int, err error) {
	o := d.DemoOptions
	o.Dir = filepath.Join(dir, "kvstore")
	ours, err := workers.OnNodes(ctx, o, s, d.kvnode)
	if err != nil {
		return 0, err
	}
	d.printRow(ours)
	if ours.Acknowledged == 0 {
		return 0, errors.New("inconclusive, because ClusterKit acknowledged no job")
	}
	if d.redis == "" {
		fmt.Fprintln(d.stdout, "  Redis          NOT RUN: install redis-server, or set --redis")
		return ours.Missing, nil
	}
	o.Dir = filepath.Join(dir, "redis")
	theirs, err := workers.OnRedis(ctx, o, s, d.redis)
	if err != nil {
		return 0, err
	}
	d.printRow(theirs)
	return ours.Missing, nil
}

func (d *queueDemo) printRow(r workers.DemoResult) {
	fmt.Fprintf(d.stdout, queueDemoRow, r.Store, r.Acknowledged, r.Missing, r.Repeated, r.Failed)
}
