package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/faults/campaign"
	"github.com/skshohagmiah/clusterkit/test/faults/driver"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// The values of --driver.
const (
	onLoopback    = "process"
	inNamespaces  = "netns"
	inContainers  = "compose"
	wherePossible = "auto"
)

// eventsLog is the name of the log file for events of the node processes.
const eventsLog = "events.log"

// faultsOptions are the flags of loadtest faults.
type faultsOptions struct {
	faults, driver, binary, dir string
	composeFile, upgradeFrom    string
	html, json, table           string
	nodes, zones                int
	seed                        uint64
	list                        bool
	campaign                    campaign.Options
	plan                        nemesis.Plan
	verdict                     *verdict
}

func faultsCommand(v *verdict, stdout io.Writer) *cobra.Command {
	o := faultsOptions{
		verdict:  v,
		campaign: campaign.Options{Rounds: 1, RecoverWithin: 2 * time.Minute, Rate: 200, Think: 20 * time.Millisecond},
		plan:     nemesis.Plan{Hold: nemesis.Span{Min: 3 * time.Second, Max: 6 * time.Second}, Calm: nemesis.Span{Min: time.Second, Max: 2 * time.Second}},
	}
	cmd := &cobra.Command{
		Use:   "faults",
		Short: "Inject faults into a local cluster under load, and verify durability and consistency",
		Long: "Inject faults into a local cluster under load, and verify durability and consistency.\n\n" +
			"The fault syntax is name[:variant][:parameter=value,...][+...][@time]. Use + to combine\n" +
			"faults, @ to schedule one relative to the start of the load, and the hold parameter to\n" +
			"set its duration. Anything you omit is chosen at random, based on --seed.\n" +
			"Faults that this machine cannot inject are reported as NOT RUN.\n\nFaults:\n" + catalogue(),
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.list {
				fmt.Fprint(stdout, catalogue())
				return nil
			}
			if err := o.check(); err != nil {
				return &exitError{exitUsage, err}
			}
			return inDir(cmd.Context(), o.dir, func(dir string) error { return o.run(cmd.Context(), dir, stdout) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.faults, "faults", nemesis.All, "comma-separated faults to inject")
	f.BoolVar(&o.list, "list", false, "list the faults and exit")
	f.StringVar(&o.driver, "driver", wherePossible, "where the nodes run: "+strings.Join(drivers(), ", ")+"; auto is netns if possible, otherwise process")
	f.StringVar(&o.campaign.Target, "target", target.Client, "client and protocol for the load and the recorded history: "+strings.Join(target.Protocols, ", "))
	f.IntVar(&o.campaign.Rounds, "rounds", o.campaign.Rounds, "minimum number of times to inject each fault")
	f.DurationVar(&o.campaign.Duration, "duration", 0, "keep injecting faults for at least this long")
	f.DurationVar(&o.campaign.AtMost, "at-most", 0, "stop injecting faults after this long and report the rest as NOT RUN; 0 means no limit")
	f.Uint64Var(&o.seed, "seed", 1, "random seed for the order, timing and targets of faults")
	f.DurationVar(&o.campaign.MaxUnavailable, "max-unavailable", 0, "fail if writes to any part of the keyspace stall for longer than this; 0 means no limit")
	f.DurationVar(&o.plan.Hold.Min, "hold", o.plan.Hold.Min, "minimum duration of a fault")
	f.DurationVar(&o.plan.Hold.Max, "hold-max", o.plan.Hold.Max, "maximum duration of a fault")
	f.DurationVar(&o.campaign.RecoverWithin, "recover-within", o.campaign.RecoverWithin, "fail if injecting a fault, healing it, or recovering from it takes longer than this")
	f.Float64Var(&o.campaign.Rate, "rate", o.campaign.Rate, "background load in operations per second")
	f.DurationVar(&o.campaign.Think, "think", o.campaign.Think, "mean think time of the clients that record the history; higher values use less CPU")
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.zones, "zones", 0, "number of zones, assigned to nodes round-robin; without zones, partition:zone isolates one node")
	f.StringVar(&o.binary, binaryFlag, besideThis("kvnode"), "path to the kvnode binary")
	f.StringVar(&o.upgradeFrom, upgradeFlag, "", "path to an older kvnode binary that starts the cluster; one node is upgraded to --kvnode before each fault")
	f.StringVar(&o.campaign.Kvctl, "kvctl", "", "path to the kvctl binary, used for backups during faults (default: next to kvnode; backups are skipped if it is missing)")
	f.StringVar(&o.composeFile, "compose-file", "docker/compose.yaml", "Compose file for --driver compose")
	f.StringVar(&o.dir, "out", "", "directory for logs, histories and findings (default: a temporary directory, kept only after a failure)")
	f.StringVar(&o.html, "html", "", "write an HTML report with charts to this file")
	f.StringVar(&o.json, "json", "", "write the complete results as JSON to this file")
	f.StringVar(&o.table, "table", "", "write the results as Markdown to this file")
	return cmd
}

func drivers() []string { return []string{wherePossible, onLoopback, inNamespaces, inContainers} }

func catalogue() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, line := range nemesis.Catalogue() {
		fmt.Fprintln(w, "  "+line)
	}
	_ = w.Flush() // writing to memory cannot fail
	return b.String()
}

// check validates the flags and completes the plan.
func (o *faultsOptions) check() error {
	var err error
	if o.plan.Strikes, err = nemesis.Parse(o.faults); err != nil {
		return err
	}
	o.plan.Seed = o.seed
	o.plan.Hold.Max = max(o.plan.Hold.Min, o.plan.Hold.Max)
	if err := o.plan.Validate(); err != nil {
		return err
	}
	if o.nodes < 3 {
		return fmt.Errorf("--nodes is %d: use at least 3, because a smaller cluster cannot survive a fault", o.nodes)
	}
	if o.zones != 0 && (o.zones < 3 || o.driver == inContainers) {
		return fmt.Errorf("--zones is %d: use at least 3, because fewer cannot survive the loss of one, and not with --driver %s", o.zones, inContainers)
	}
	if o.campaign.Rate <= 0 || o.campaign.RecoverWithin <= 0 || o.campaign.MaxUnavailable < 0 || o.campaign.AtMost < 0 {
		return errors.New("--rate and --recover-within must be more than 0, and --max-unavailable and --at-most must not be negative")
	}
	if o.campaign.Think <= 0 {
		return fmt.Errorf("--think is %v: use more than 0, or the history is too long to check", o.campaign.Think)
	}
	if !slices.Contains(drivers(), o.driver) {
		return fmt.Errorf("--driver is %q: use one of: %s", o.driver, strings.Join(drivers(), ", "))
	}
	if !slices.Contains(target.Protocols, o.campaign.Target) {
		return fmt.Errorf("--target is %q: use one of: %s", o.campaign.Target, strings.Join(target.Protocols, ", "))
	}
	if err := checkFiles(map[string]string{"html": o.html, "json": o.json, "table": o.table}); err != nil {
		return err
	}
	if o.binary, err = findBinary(o.binary); err != nil {
		return err
	}
	if err := o.checkUpgrade(); err != nil {
		return err
	}
	o.campaign.Kvctl, err = findKvctl(o.campaign.Kvctl, o.binary)
	return err
}

// findKvctl returns the path of the program that --kvctl names. Without a name, it returns
// the one beside kvnode, or "" if there is none.
func findKvctl(name, kvnode string) (string, error) {
	path, err := exec.LookPath(cmp.Or(name, filepath.Dir(kvnode)+string(filepath.Separator)+"kvctl"))
	if err != nil && name != "" {
		return "", fmt.Errorf("--kvctl is %q: build kvctl, or set its path: %w", name, err)
	}
	return path, nil
}

func (o *faultsOptions) run(ctx context.Context, dir string, stdout io.Writer) (err error) {
	began := time.Now()
	say := func(step, format string, args ...any) {
		fmt.Fprintf(stdout, "%6.1fs  %-10s %s\n", time.Since(began).Seconds(), step, fmt.Sprintf(format, args...))
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	events, err := os.OpenFile(filepath.Join(dir, eventsLog), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if errors.Is(err, os.ErrExist) {
		return &exitError{exitUsage, fmt.Errorf("--out is %s: it has the logs of an earlier run, use another directory", dir)}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, events.Close()) }()
	starting, cancel := context.WithTimeoutCause(ctx, startTimeout, tooSlow(startTimeout))
	defer cancel()
	cluster, where, err := o.start(starting, dir, slog.New(slog.NewTextHandler(events, nil)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	say("ready", "%d nodes in %s; logs in %s; seed %d", o.nodes, where, dir, o.seed)
	c := o.campaign
	c.Cluster, c.Plan, c.Dir = cluster, o.plan, dir
	c.Told = func(w nemesis.Window) { printFault(say, w) }
	upgrade := o.beginUpgrade(cluster, &c, say)
	result, failure := campaign.Run(ctx, c)
	if err := o.report(result, where, stdout); err != nil {
		return errors.Join(failure, err)
	}
	switch {
	case failure != nil && ctx.Err() == nil:
		return failure
	case ctx.Err() != nil:
		return &exitError{exitInterrupted, errors.New("interrupted")}
	case !result.Passed():
		return &exitError{exitFailed, fmt.Errorf("%w; reproduce with --seed %d", &checksError{result.Report("")}, o.seed)}
	case upgrade != nil && len(upgrade.Waiting()) > 0:
		return &exitError{exitFailed, fmt.Errorf("the faults ended before the upgrade of %s: allow more faults", strings.Join(upgrade.Waiting(), ", "))}
	}
	o.verdict.success = "no data loss or consistency violation; " + result.Coverage()
	return nil
}

// start starts the cluster. where describes where its nodes run.
func (o *faultsOptions) start(ctx context.Context, dir string, log *slog.Logger) (c *driver.Real, where string, err error) {
	if o.driver == inContainers {
		c, err := driver.Start(ctx, localcluster.Options{ComposeFile: o.composeFile, Env: os.Environ(), Dir: dir, Log: log})
		return c, "containers", err
	}
	options := localcluster.Options{Binary: cmp.Or(o.upgradeFrom, o.binary), Nodes: o.nodes, Dir: dir, Seed: o.seed, Log: log}
	for zone := range o.zones {
		options.Zones = append(options.Zones, fmt.Sprint("zone-", zone+1))
	}
	// The fault failed-table writes so much that the default log would fill the small disks.
	options.Env = []string{"LOG_RETAIN_BYTES=67108864"}
	options.DelayableDisks = slices.ContainsFunc(o.plan.Strikes, func(s nemesis.Strike) bool {
		return slices.ContainsFunc(s.Faults, func(f nemesis.Spec) bool { return f.Name == nemesis.SlowDisk })
	})
	where = "the loopback interface"
	if o.driver == inNamespaces || o.driver == wherePossible && cable.Lacks(ctx) == "" {
		options.Namespaces, where = true, "network namespaces"
	}
	c, err = driver.Start(ctx, options)
	return c, where, err
}

// printFault prints a line about a fault that begins, has ended, or could not be
// injected.
func printFault(say func(string, string, ...any), w nemesis.Window) {
	nodes, detail := strings.Join(w.Nodes, ", "), ""
	if w.Detail != "" {
		detail = " (" + w.Detail + ")"
	}
	switch {
	case w.NotRun != "":
		say("NOT RUN", "%s: %s", w.Fault, w.NotRun)
	case w.Failure != "":
		say("FAILED", "%s on %s: %s", w.Fault, nodes, w.Failure)
	case w.Healed.IsZero():
		say("fault", "%s on %s%s", w.Fault, nodes, detail)
	default:
		say("recovered", "from %s, %v after the fault ended%s", w.Fault, timing.Round(w.Recovered.Sub(w.Healed)), detail)
	}
}

// report prints the result and writes the files that the flags name.
func (o *faultsOptions) report(r *campaign.Result, where string, stdout io.Writer) error {
	if err := r.WriteText(stdout); err != nil {
		return err
	}
	err := errors.Join(
		writeFile(o.table, func(w io.Writer) error { return r.WriteMarkdown(w, where, o.command()) }),
		writeFile(o.json, r.WriteJSON),
	)
	if r.Load == nil {
		return err
	}
	page := r.Report(fmt.Sprintf("Fault injection test: %d nodes, seed %d", o.nodes, r.Seed))
	return errors.Join(err, writeFile(o.html, page.WriteHTML))
}

// command returns the command line that repeats the campaign.
func (o *faultsOptions) command() string {
	line := fmt.Sprintf("loadtest faults --faults %s --rounds %d --duration %v --seed %d --max-unavailable %v",
		o.faults, o.campaign.Rounds, o.campaign.Duration, o.seed, o.campaign.MaxUnavailable)
	if o.campaign.Target != target.Client {
		line += " --target " + o.campaign.Target
	}
	if o.upgradeFrom != "" {
		line += " --" + upgradeFlag + " " + o.upgradeFrom
	}
	return line
}
