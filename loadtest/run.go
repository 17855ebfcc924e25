package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/base/version"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/measure/load"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/measure/report"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/measure/target"
)

// loadRun has the settings of loadtest run.
type loadRun struct {
	// env has the endpoints and the token of kvctl, so that both programs use the same cluster.
	env      connect.Environment
	cfg      load.Config
	protocol string
	store    target.Options
	workload string
	mix      string
	limits   report.Limits
	// json and html are the files for the report, "" for none.
	json, html string
}

func runCommand(getenv func(string) string, stdout, stderr io.Writer) *cobra.Command {
	r := loadRun{cfg: load.Defaults()}
	r.env = connect.Environment{Getenv: getenv, Warn: func(message string) { fmt.Fprintln(stderr, "loadtest: warning:", message) }}
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Put a store under load, then read every acknowledged key back",
		Long: `Put a store under load, then read every acknowledged key back.

If the cluster has users, loadtest logs in as kvctl does: with KVCTL_TOKEN, JOIN_TOKEN,
JOIN_TOKEN_FILE, or the token of kvctl login. The Redis targets need the token of a user.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return r.explain(r.run(cmd.Context(), stdout, stderr))
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&r.protocol, "target", target.Client, "protocol and kind of store: "+strings.Join(target.Protocols, ", "))
	f.StringSliceVar(&r.store.Endpoints, "endpoints", r.env.NamedEndpoints(), connect.EndpointsHelp)
	f.StringVar(&r.workload, "workload", load.Custom, "mix of operations: ycsb-a to ycsb-f, or custom")
	f.StringVar(&r.mix, "mix", "", "shares of the operations in a custom workload: read, update, insert, scan, read-modify-write (default read=50,update=50)")
	f.StringVar((*string)(&r.cfg.Distribution), "distribution", "", "how operations choose their keys: uniform, zipfian, latest (default: that of the workload)")
	f.IntVar(&r.cfg.Keys, "keys", r.cfg.Keys, "number of keys to write before the load starts")
	f.Var(&r.cfg.ValueSize, "value-size", "bytes per value: 256, or 96-4096, or 256:9,64000:1 for nine small values to each large one")
	f.IntVar(&r.cfg.Clients, "clients", r.cfg.Clients, "maximum number of operations in flight")
	f.IntVar(&r.store.Connections, "connections", 0, "maximum number of connections for all clients; 0: no limit")
	f.Float64Var(&r.cfg.Rate, "rate", 0, "operations to start per second; 0 for a closed loop, in which each client waits for its answer")
	f.DurationVar(&r.cfg.Ramp, "ramp", 0, "time in which the rate, or the number of clients, grows from zero")
	f.DurationVar(&r.cfg.Warmup, "warmup", 0, "time after the ramp that is not measured")
	f.DurationVar(&r.cfg.Duration, "duration", r.cfg.Duration, "time that is measured")
	f.DurationVar(&r.store.Timeout, "timeout", 10*time.Second, "time limit of one operation, including the retries of the target")
	f.DurationVar(&r.cfg.FillTimeout, "fill-timeout", r.cfg.FillTimeout, "time limit for writing all keys before the load")
	f.DurationVar(&r.cfg.VerifyTimeout, "verify-timeout", r.cfg.VerifyTimeout, "time limit for reading all keys back")
	f.Uint64Var(&r.cfg.Seed, "seed", r.cfg.Seed, "seed of the random operations, keys and sizes; the same seed repeats them")
	f.StringVar(&r.json, "json", "", "write the report as JSON to this file")
	f.StringVar(&r.html, "html", "", "write the report as a self-contained HTML page to this file")
	f.DurationVar(&r.limits.P99, "max-p99", 0, "fail if p99 latency is higher")
	f.DurationVar(&r.limits.Unavailable, "max-unavailable", 0, "fail if writes to any part of the keys are unavailable for longer")
	f.Float64Var(&r.limits.Failures, "max-failures", -1, "fail if a larger share of the operations fails, 0 to 1; -1: no limit")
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
	screen := newScreen(stderr)
	r.cfg.Progress = screen.show
	result, err := load.Run(ctx, r.cfg, store)
	screen.end()
	err = errors.Join(err, store.Close())
	switch {
	case errors.Is(err, load.ErrUnavailable):
		return &exitError{exitUnavailable, err}
	case ctx.Err() != nil && result == nil:
		return &exitError{exitInterrupted, errors.New("interrupted before the load began")}
	case errors.Is(err, load.ErrUnsupported):
		return &exitError{exitUsage, err}
	case err != nil:
		return err
	}
	return r.report(result, stdout)
}

// open connects to the store, and logs in if it has users.
func (r *loadRun) open(ctx context.Context) (store target.Target, err error) {
	o := r.store
	if o.Login, err = r.env.Login(connect.Nodes{Endpoints: o.Endpoints, Timeout: o.Timeout}); err != nil {
		return nil, err
	}
	if o.Login, err = target.ChooseLogin(ctx, r.protocol, o); err != nil {
		return nil, err
	}
	return target.Open(ctx, r.protocol, o)
}

// explain adds the fix to the error of a store that denies access or is unavailable.
func (r *loadRun) explain(err error) error {
	denial := target.Denial(err)
	switch coded, _ := errors.AsType[*exitError](err); {
	case errors.Is(denial, api.ErrForbidden):
		return &exitError{exitDenied, fmt.Errorf("%w\nUse a user who may write keys that begin with loadtest/: kvctl user create NAME --role read-write --prefix loadtest/", denial)}
	case denial != nil:
		return &exitError{exitDenied, fmt.Errorf("%w\n%s", denial, r.env.Advice(denial, r.store.Endpoints))}
	case coded != nil && coded.code == exitUnavailable:
		return fmt.Errorf("%w\n%s", err, r.env.Advice(errors.Join(err, api.ErrUnavailable), r.store.Endpoints))
	default:
		return err
	}
}

// prepare validates and completes the settings from the flags.
func (r *loadRun) prepare() error {
	var err error
	if r.cfg.Mix, err = load.FindMix(r.workload, r.mix); err != nil {
		return err
	}
	if err := r.cfg.Validate(); err != nil {
		return err
	}
	if r.store.Timeout <= 0 {
		return fmt.Errorf("timeout is %v: use more than 0", r.store.Timeout)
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

// openError chooses the exit code for an error of target.Open. A store that
// does not answer has another code than a wrong flag.
func openError(err error) error {
	if errors.Is(err, target.ErrUnreachable) {
		return &exitError{exitUnavailable, fmt.Errorf("the store was not available: %w", err)}
	}
	return &exitError{exitUsage, err}
}

// report writes the report, and returns an error unless all checks passed.
func (r *loadRun) report(result *load.Result, stdout io.Writer) error {
	all := report.Report{
		Title:    fmt.Sprintf("%s over %s", r.workload, r.protocol),
		Settings: r.settings(),
		Load:     result,
		Checks:   report.ChecksOf(result, r.limits),
	}
	err := errors.Join(
		all.WriteText(stdout),
		writeFile(r.json, all.WriteJSON),
		writeFile(r.html, all.WriteHTML),
	)
	if err != nil {
		return err
	}
	return verdictError(&all)
}

func (r *loadRun) settings() []report.Setting {
	return []report.Setting{
		{Name: "load", Value: r.cfg.Describe()},
		{Name: "target", Value: fmt.Sprintf("%s, %s", r.protocol, strings.Join(r.store.Endpoints, " "))},
		{Name: "seed", Value: fmt.Sprint(r.cfg.Seed)},
		{Name: "loadtest", Value: version.String()},
	}
}

// writeFile writes a file, unless its name is "".
func writeFile(name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

// verdictError returns nil if all checks passed. Otherwise the error has the
// exit code of the program.
func verdictError(r *report.Report) error {
	switch r.Load.Verdict() {
	case load.Violated:
		return &exitError{exitFailed, fmt.Errorf("%d answers contradict acknowledged writes", r.Load.Violations.Total())}
	case load.Interrupted:
		return &exitError{exitInterrupted, errors.New("interrupted")}
	case load.Undecided:
		return &exitError{exitUnavailable, errors.New("the store was not available, so nothing could be checked")}
	}
	for _, c := range r.Checks {
		if !c.Passed {
			return &exitError{exitFailed, fmt.Errorf("%s: %s", c.Name, c.Detail)}
		}
	}
	return nil
}
