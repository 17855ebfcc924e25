package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// loadRun has the settings of loadtest run.
type loadRun struct {
	connection
	verdict  *verdict
	cfg      workload.Config
	cleanup  bool
	workload string
	mix      string
	limits   workload.CheckLimits
	// json and html are the files for the report, "" for none.
	json, html string
}

func runCommand(v *verdict, getenv func(string) string, stdout, stderr io.Writer) *cobra.Command {
	r := loadRun{connection: newConnection(getenv, stderr), verdict: v, cfg: workload.Defaults()}
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Benchmark a running store and verify every acknowledged write",
		Long: `Benchmark a running store and verify every acknowledged write.

Each run writes its keys under a new prefix, loadtest/ID/. It leaves them in the store and prints
the command that deletes them. Use --cleanup to delete them automatically.

If the cluster requires authentication, loadtest uses the same credentials as kvctl: KVCTL_TOKEN,
JOIN_TOKEN, JOIN_TOKEN_FILE, or the token saved by kvctl login. Redis targets need a user token.`,
		Example: `  loadtest run --cleanup
  loadtest run --workload ycsb-a --rate 2000 --clients 128 --max-p99 50ms --html report.html
  loadtest run --target resp --endpoints 127.0.0.1:6379`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return r.explain(r.run(cmd.Context(), stdout, stderr))
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	r.addFlags(f)
	f.BoolVar(&r.cleanup, "cleanup", false, "delete this run's keys at the end, even after a failure or Ctrl-C")
	f.StringVar(&r.workload, "workload", workload.Custom, "workload to run: ycsb-a to ycsb-f, or custom")
	f.StringVar(&r.mix, "mix", "", "operation weights for the custom workload: read, update, insert, scan, read-modify-write (default read=50,update=50)")
	f.StringVar((*string)(&r.cfg.Distribution), "distribution", "", "key distribution: uniform, zipfian, latest (default: set by the workload)")
	f.IntVar(&r.cfg.Keys, "keys", r.cfg.Keys, "number of keys to preload")
	f.Var(&r.cfg.ValueSize, "value-size", "value size in bytes: fixed (256), a range (96-4096), or weighted (256:9,64000:1)")
	f.IntVar(&r.cfg.Clients, "clients", r.cfg.Clients, "number of concurrent clients, each with one operation in flight")
	f.IntVar(&r.store.Connections, "connections", 0, "connection limit for all clients together; 0 means no limit")
	f.Float64Var(&r.cfg.Rate, "rate", 0, "operations per second (open loop); with 0, each client waits for its previous response (closed loop)")
	f.DurationVar(&r.cfg.Ramp, "ramp", 0, "time to ramp up the rate, or the number of clients, from zero")
	f.DurationVar(&r.cfg.Warmup, "warmup", 0, "warm-up time after the ramp, excluded from the results")
	f.DurationVar(&r.cfg.Duration, "duration", r.cfg.Duration, "how long to measure")
	f.DurationVar(&r.cfg.FillTimeout, "fill-timeout", r.cfg.FillTimeout, "timeout for preloading the keys")
	f.DurationVar(&r.cfg.VerifyTimeout, "verify-timeout", r.cfg.VerifyTimeout, "timeout for reading all keys back")
	f.Uint64Var(&r.cfg.Seed, "seed", r.cfg.Seed, "random seed for the choice of operations, keys and value sizes")
	f.StringVar(&r.json, "json", "", "write the report as JSON to this file")
	f.StringVar(&r.html, "html", "", "write the report as a self-contained HTML page to this file")
	f.DurationVar(&r.limits.P99, "max-p99", 0, "fail if p99 latency exceeds this duration; operations that fail or time out count as slower")
	f.DurationVar(&r.limits.Unavailable, "max-unavailable", 0, "fail if writes to any part of the keyspace stall for longer than this, or if no write succeeds")
	f.Float64Var(&r.limits.Failures, "max-failures", -1, "fail if the error rate exceeds this fraction, from 0 to 1; -1 means no limit")
	return cmd
}

func (r *loadRun) run(ctx context.Context, stdout, stderr io.Writer) error {
	if err := r.prepare(); err != nil {
		return &exitError{exitUsage, err}
	}
	store, err := r.open(ctx)
	if err != nil {
		return openError(err)
	}
	fmt.Fprintf(stdout, "%-11s %s\n", "endpoints", strings.Join(r.store.Endpoints, ", "))
	fmt.Fprintf(stdout, "%-11s %s\n", "load", r.cfg.Describe())
	keys := workload.KeyRange{RunID: workload.NewRunID()}
	fmt.Fprintf(stdout, "%-11s %s\n", "key prefix", keys.Prefix())
	r.cfg.RunID = keys.RunID
	r.cfg.Written = func(written workload.KeyRange) { keys = written }
	failure := r.measure(ctx, store, stdout, stderr)
	cleanupErr := r.cleanUp(ctx, store, keys, stdout)
	if failure != nil && cleanupErr != nil {
		r.env.Warn(cleanupErr.Error()) // the failed run decides the exit code
	}
	return errors.Join(cmp.Or(failure, cleanupErr), store.Close())
}

// measure runs the load and writes the reports. It returns an error unless all checks passed.
func (r *loadRun) measure(ctx context.Context, store target.Target, stdout, stderr io.Writer) error {
	screen := newScreen(stderr)
	r.cfg.Progress = screen.show
	result, err := workload.Run(ctx, r.cfg, store)
	screen.end()
	switch {
	case errors.Is(err, workload.ErrUnavailable):
		return &exitError{exitUnavailable, err}
	case ctx.Err() != nil && result == nil:
		return &exitError{exitInterrupted, errors.New("interrupted before the load began")}
	case errors.Is(err, workload.ErrUnsupported):
		return &exitError{exitUsage, err}
	case err != nil:
		return err
	}
	return r.report(result, stdout)
}

// prepare validates and completes the settings from the flags.
func (r *loadRun) prepare() error {
	var err error
	if r.cfg.Mix, err = workload.FindMix(r.workload, r.mix); err != nil {
		return err
	}
	r.cfg.StallLimit = r.limits.Unavailable
	if err := r.cfg.Validate(); err != nil {
		return err
	}
	return checkFiles(map[string]string{"json": r.json, "html": r.html})
}

// checkFiles checks that each file can be written after the run, without
// changing it. The error names the flag.
func checkFiles(byFlag map[string]string) error {
	var errs []error
	for _, flag := range slices.Sorted(maps.Keys(byFlag)) {
		name := byFlag[flag]
		if name == "" {
			continue
		}
		_, err := os.Stat(filepath.Dir(name))
		if info, statErr := os.Stat(name); err == nil && statErr == nil && info.IsDir() {
			err = errors.New("it is a directory")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("--%s is %q: use a file in an existing directory: %w", flag, name, err))
		}
	}
	return errors.Join(errs...)
}

// report writes the report, and returns an error unless all checks passed.
func (r *loadRun) report(result *workload.Result, stdout io.Writer) error {
	all := workload.Report{
		Title:    fmt.Sprintf("%s over %s", r.workload, r.protocol),
		Heading:  r.heading(),
		Settings: r.settings(),
		Load:     result,
		Checks:   workload.ChecksOf(result, r.limits),
	}
	err := errors.Join(
		all.WriteText(stdout),
		writeFile(r.json, all.WriteJSON),
		writeFile(r.html, all.WriteHTML),
	)
	if err == nil {
		r.verdict.success = all.Reason()
		return verdictError(&all)
	}
	if !all.Passed() {
		return errors.Join(err, &checksError{&all})
	}
	return err
}

// heading returns the title of the HTML report.
func (r *loadRun) heading() string {
	mix := r.cfg.Mix.Describe()
	if r.workload != workload.Custom {
		mix = fmt.Sprintf("%s (%s)", strings.ToUpper(r.workload), mix)
	}
	clients := map[string]string{
		target.Client:      "the Go client",
		target.HTTP:        "the HTTP API",
		target.RESP:        "a Redis client",
		target.RESPCluster: "a Redis Cluster client",
	}
	return fmt.Sprintf("Load test: %s via %s", mix, clients[r.protocol])
}

func (r *loadRun) settings() []workload.Setting {
	return []workload.Setting{
		{Name: "load", Value: r.cfg.Describe()},
		{Name: "target", Value: fmt.Sprintf("%s, %s", r.protocol, strings.Join(r.store.Endpoints, " "))},
		{Name: "seed", Value: fmt.Sprint(r.cfg.Seed)},
		{Name: "loadtest", Value: diagnostic.Version()},
	}
}

// writeFile writes a file, unless its name is "".
func writeFile(name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	f, err := os.Create(name)
	if err == nil {
		err = errors.Join(write(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot write the report: %w", err)
	}
	return nil
}
