package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/compare"
)

const (
	// mostKeys limits --keys, because the generator keeps all keys in memory.
	mostKeys = 100_000_000
	// mostCallers limits --callers, because each has up to three connections.
	mostCallers = 3000
	// mostElements limits --elements, so that each element has an exact score of its own.
	mostElements = 100_000_000
	mostJobs     = 1_000_000_000
)

// compareOptions are the flags of loadtest compare.
type compareOptions struct {
	compare.Options
	keys []string
	// keyCounts has the numbers of keys, after check.
	keyCounts []int
}

func compareCommand(v *verdict, stdout, stderr io.Writer) *cobra.Command {
	o := compareOptions{Options: compare.Options{Progress: stderr}}
	cmd := &cobra.Command{
		Use:   "compare",
		Short: "Benchmark local clusters across clients and settings, and against Valkey and etcd",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("warmup") {
				o.WarmUp = o.Duration / 5
			}
			if err := o.check(); err != nil {
				return &exitError{exitUsage, err}
			}
			v.success = "the benchmark completed, and no operation failed"
			var failed bool
			err := inDir(cmd.Context(), o.Dir, func(dir string) (err error) {
				failed, err = o.run(cmd.Context(), dir, stdout)
				return err
			})
			if err == nil && failed {
				return errors.New("operations failed: see the lines with FAILED")
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Groups, "rows", compare.UsualGroups(), "comma-separated benchmark groups; headline, sizes and turnover run only on request")
	f.StringSliceVar(&o.keys, "keys", []string{"100000", "1000000"}, "comma-separated key counts; each gets fresh clusters and its own table")
	f.IntVar(&o.Rounds, "rounds", 3, "number of runs per workload")
	f.DurationVar(&o.Duration, "duration", 2500*time.Millisecond, "measurement time per run")
	f.DurationVar(&o.WarmUp, "warmup", 0, "warm-up time before each run (default: a fifth of --duration)")
	f.IntVar(&o.Callers, "callers", 64, "number of concurrent clients, unless a benchmark sets its own")
	f.IntVar(&o.ValueBytes, "value-size", 256, "value size, such as 256 or 4KiB")
	f.StringVar(&o.Valkey, "valkey", "", "path to valkey-server or its directory (default: skip the Valkey benchmarks)")
	f.StringVar(&o.Etcd, "etcd", "", "path to etcd or its directory (default: skip the etcd benchmarks)")
	f.StringVar(&o.Redis, "redis", "", "path to redis-server or its directory, for the sidekiq and celery benchmarks (default: search PATH)")
	f.IntVar(&o.Elements, "elements", 1_000_000, "number of elements per large collection in the sizes benchmark")
	f.IntVar(&o.Jobs, "jobs", 1_000_000, "number of jobs to pass through the queue in the turnover benchmark")
	f.DurationVar(&o.SpaceWait, "space-wait", 2*time.Minute, "how long the turnover benchmark waits for disk space to be reclaimed")
	f.StringVar(&o.Binary, binaryFlag, besideThis("kvnode"), "path to the kvnode binary")
	f.StringVar(&o.Earlier, "earlier", "", "path to a baseline kvnode binary to compare each workload against")
	f.StringArrayVar(&o.Env, "env", nil, "kvnode setting as NAME=value; can be repeated")
	f.StringVar(&o.Profiles, "profiles", "", "run each workload once more and write CPU profiles of the nodes and loadtest to this directory")
	f.StringVar(&o.Plot, "plot", "", "also measure SET latency against throughput, and write the plot to this SVG file")
	f.StringVar(&o.Dir, "dir", "", "directory for data and logs, on the disk to measure (default: a temporary directory)")
	cli.UseNotation(f, "value-size")
	return cmd
}

// check validates the flags, and finds the programs that they name.
func (o *compareOptions) check() error {
	groups := strings.Join(compare.Groups(), ", ")
	switch {
	case len(o.Groups) == 0:
		return fmt.Errorf("--rows is empty: use some of: %s", groups)
	case len(o.keys) == 0:
		return errors.New("--keys is empty: use numbers, like 100000,1000000")
	case o.Rounds < 1:
		return fmt.Errorf("--rounds is %d: use at least 1", o.Rounds)
	case o.Duration <= 0:
		return fmt.Errorf("--duration is %v: use more than 0", o.Duration)
	case o.WarmUp < 0:
		return fmt.Errorf("--warmup is %v: use 0 or more", o.WarmUp)
	case o.Callers < 1 || o.Callers > mostCallers:
		return fmt.Errorf("--callers is %d: use 1 to %d", o.Callers, mostCallers)
	case o.Elements < 1 || o.Elements > mostElements:
		return fmt.Errorf("--elements is %d: use 1 to %d", o.Elements, mostElements)
	case o.Jobs < 1 || o.Jobs > mostJobs:
		return fmt.Errorf("--jobs is %d: use 1 to %d", o.Jobs, mostJobs)
	case o.SpaceWait < 0:
		return fmt.Errorf("--space-wait is %v: use 0 or more", o.SpaceWait)
	case o.ValueBytes < compare.MinValueBytes || o.ValueBytes > api.MaxLargeValueBytes:
		return fmt.Errorf("--value-size is %d: use %d to %d bytes", o.ValueBytes, compare.MinValueBytes, api.MaxLargeValueBytes)
	}
	for _, group := range o.Groups {
		if !slices.Contains(compare.Groups(), group) {
			return fmt.Errorf("--rows has %q: use some of: %s", group, groups)
		}
	}
	for _, text := range o.keys {
		count, err := cli.ParseInt[int](text)
		if err != nil || count < 1 || count > mostKeys {
			return fmt.Errorf("--keys has %q: use whole numbers from 1 to %d, like 100000,1000000", text, mostKeys)
		}
		o.keyCounts = append(o.keyCounts, count)
	}
	if err := checkNodeEnv(o.Env); err != nil {
		return err
	}
	var err error
	if o.Valkey, err = findPeer("valkey", o.Valkey, "valkey-server"); err != nil {
		return err
	}
	if o.Etcd, err = findPeer("etcd", o.Etcd, "etcd"); err != nil {
		return err
	}
	if o.Earlier, err = findPeer("earlier", o.Earlier, "kvnode"); err != nil {
		return err
	}
	if o.Redis, err = findRedis(o.Redis); err != nil {
		return err
	}
	if o.Binary, err = findBinary(o.Binary); err != nil {
		return err
	}
	return errors.Join(makeDir("dir", o.Dir), makeDir("profiles", o.Profiles), checkPlotFile(o.Plot))
}

// checkPlotFile finds a file that cannot be written before the measurements begin. It keeps an existing plot.
func checkPlotFile(path string) error {
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("--plot is %q: use a file that you can write to: %w", path, err)
	}
	return file.Close()
}

// checkNodeEnv validates the values of --env.
func checkNodeEnv(env []string) error {
	for _, setting := range env {
		if name, _, ok := strings.Cut(setting, "="); !ok || name == "" {
			return fmt.Errorf("--env is %q: use NAME=value, like GOGC=200", setting)
		}
	}
	return nil
}

// findPeer returns the path of the server that a flag names, "" if it names none. In a
// directory, the server has its usual name.
func findPeer(flag, name, usual string) (string, error) {
	if name == "" {
		return "", nil
	}
	program := name
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		program = name + string(filepath.Separator) + usual
	}
	path, err := exec.LookPath(program)
	if err != nil {
		return "", fmt.Errorf("--%s is %q: use the path of %s, or of its directory: %w", flag, name, usual, err)
	}
	return path, nil
}

// findRedis is like [findPeer] for --redis. Without that flag, it looks in PATH.
func findRedis(name string) (string, error) {
	const usual = "redis-server"
	if path, err := exec.LookPath(usual); name == "" && err == nil {
		return path, nil
	}
	return findPeer("redis", name, usual)
}

// makeDir creates the directory that a flag names, if it names one.
func makeDir(flag, dir string) error {
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("--%s is %q: use a directory that you can write to: %w", flag, dir, err)
	}
	return nil
}

// run prints a table for each number of keys. It reports whether any operation failed.
func (o *compareOptions) run(ctx context.Context, dir string, stdout io.Writer) (failed bool, err error) {
	options := o.Options
	options.Dir = dir
	for _, keys := range o.keyCounts {
		result, err := compare.Run(ctx, options, keys)
		if ctx.Err() != nil {
			return failed, &exitError{exitInterrupted, errors.New("interrupted")}
		}
		if err != nil {
			return failed, err
		}
		if err := result.WriteText(stdout); err != nil {
			return failed, err
		}
		if options.Plot != "" {
			if err := os.WriteFile(options.Plot, result.SVG(), 0o644); err != nil {
				return failed, err
			}
			options.Plot = "" // only the first number of keys is plotted
		}
		failed = failed || result.Failed()
		if options.Groups = compare.GroupsToRepeat(o.Groups); len(options.Groups) == 0 {
			break
		}
	}
	return failed, nil
}
