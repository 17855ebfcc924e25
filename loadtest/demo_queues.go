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

	"github.com/skshohagmiah/clusterkit/loadtest/internal/compare/jobdemo"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/compare/workers"
)

// mostDemoJobs limits --jobs, because the demonstration keeps every job in memory.
const mostDemoJobs = 1_000_000

const queueDemoSetup = `%s runs %d jobs in each row. The fault comes after half of them.
The producer enqueues up to %d jobs a second, and a job takes %v, so jobs wait in the queue.

This store has three nodes with default settings. The primary is that of the queue's partition.
Redis has a primary and a replica, both with appendfsync always. The replica is promoted at once.
The clients know one address, which leads to a surviving server after the kill. On this store,
they are connected to a node that survives, unless the scenario says otherwise.

`

const queueDemoLimits = `
"lost" jobs were acknowledged to the producer, and never ran. "errors" are further jobs for which
the producer got an error. Sidekiq repeats a command after a broken connection, so a job can run
twice on any store.

No store can save a job that a worker has popped. Sidekiq removes a job before it runs it. So each
thread of a worker can lose one if the worker dies, or if its connection breaks before the reply.
`

const queueDemoRow = "  %-14s %12v %7v %10v %7v\n"

// queueDemo has the flags of loadtest demo-queues.
type queueDemo struct {
	jobdemo.Options
	scenarios     []string
	kvnode, redis string
	stdout        io.Writer
}

func queueDemoCommand(stdout io.Writer) *cobra.Command {
	d := &queueDemo{stdout: stdout}
	cmd := &cobra.Command{
		Use:   "demo-queues",
		Short: "Run jobs of Sidekiq while a primary is killed, here and on Redis, and count the lost ones",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := d.check(cmd.Context()); err != nil {
				return &exitError{exitUsage, err}
			}
			return inDir(cmd.Context(), "", func(dir string) error { return d.play(cmd.Context(), dir) })
		},
	}
	f := cmd.Flags()
	f.IntVar(&d.Jobs, "jobs", 10_000, "number of jobs in each run")
	f.StringSliceVar(&d.scenarios, "scenarios", scenarioNames(), "comma-separated faults to run")
	f.StringVar(&d.redis, "redis", "", "path of redis-server, or of its directory (default: the one in PATH)")
	f.StringVar(&d.kvnode, binaryFlag, besideThis("kvnode"), "path of the kvnode program")
	return cmd
}

func scenarioNames() []string {
	var names []string
	for _, s := range jobdemo.Scenarios {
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
	fmt.Fprintf(d.stdout, queueDemoSetup, d.Library, d.Jobs, jobdemo.JobsPerSecond, jobdemo.JobTime)
	fmt.Fprintf(d.stdout, queueDemoRow, "", "acknowledged", "lost", "ran twice", "errors")
	var losses []error
	for _, s := range jobdemo.Scenarios {
		if !slices.Contains(d.scenarios, s.Name) {
			continue
		}
		fmt.Fprintln(d.stdout, s.Title)
		lost, err := d.playOnBoth(ctx, s, filepath.Join(dir, s.Name))
		if err != nil {
			return fmt.Errorf("%s: %w", s.Title, err)
		}
		if lost > s.MayLose() {
			losses = append(losses, fmt.Errorf("%s: this store has lost %d jobs, and Sidekiq explains %d", s.Title, lost, s.MayLose()))
		} else if err := os.RemoveAll(filepath.Join(dir, s.Name)); err != nil {
			return err
		}
	}
	fmt.Fprint(d.stdout, queueDemoLimits)
	return errors.Join(losses...)
}

// playOnBoth runs a scenario on both stores, and returns the number of jobs that were lost on this one.
func (d *queueDemo) playOnBoth(ctx context.Context, s jobdemo.Scenario, dir string) (lost int, err error) {
	o := d.Options
	o.Dir = filepath.Join(dir, "kvstore")
	ours, err := jobdemo.OnNodes(ctx, o, s, d.kvnode)
	if err != nil {
		return 0, err
	}
	d.printRow(ours)
	if d.redis == "" {
		fmt.Fprintln(d.stdout, "  Redis          NOT RUN: install redis-server, or name it with --redis")
		return ours.Missing, nil
	}
	o.Dir = filepath.Join(dir, "redis")
	theirs, err := jobdemo.OnRedis(ctx, o, s, d.redis)
	if err != nil {
		return 0, err
	}
	d.printRow(theirs)
	return ours.Missing, nil
}

func (d *queueDemo) printRow(r jobdemo.Result) {
	fmt.Fprintf(d.stdout, queueDemoRow, r.Store, r.Acknowledged, r.Missing, r.Repeated, r.Failed)
}
