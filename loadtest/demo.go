package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

const (
	demoTimeout = 2 * time.Minute
	// The load runs undisturbed for calm before the kill, and again after the node
	// has returned. The killed node stays down for absence.
	calm    = 3 * time.Second
	absence = 5 * time.Second
)

func demoCommand(v *verdict, stdout io.Writer) *cobra.Command {
	var binary string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start a local cluster, kill a node under load, and verify that no write is lost",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			binary, err := findBinary(binary)
			if err != nil {
				return &exitError{exitUsage, err}
			}
			return inDir(cmd.Context(), "", func(dir string) error {
				ctx, cancel := context.WithTimeoutCause(cmd.Context(), demoTimeout, tooSlow(demoTimeout))
				defer cancel()
				d := &demo{verdict: v, stdout: stdout, start: time.Now()}
				return d.play(ctx, localcluster.Options{Binary: binary, Dir: dir})
			})
		},
	}
	cmd.Flags().StringVar(&binary, binaryFlag, besideThis("kvnode"), "path to the kvnode binary")
	return cmd
}

// demo is one run of the demo command.
type demo struct {
	verdict *verdict
	stdout  io.Writer
	start   time.Time
	cluster *localcluster.Cluster
}

// say prints one line about a step.
func (d *demo) say(step, format string, args ...any) {
	fmt.Fprintf(d.stdout, "%5.1fs  %-9s %s\n", time.Since(d.start).Seconds(), step, fmt.Sprintf(format, args...))
}

func (d *demo) play(ctx context.Context, options localcluster.Options) error {
	d.say("start", "three nodes with fresh data in %s", options.Dir)
	c, err := localcluster.Start(ctx, options)
	if err != nil {
		return err
	}
	defer c.Close()
	d.cluster = c
	if err := c.WaitInSync(ctx); err != nil {
		return err
	}
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	d.say("ready", "%d partitions with %d replicas each, all in sync", len(status.Partitions), status.ReplicationFactor)
	if err := d.setAndGet(ctx); err != nil {
		return err
	}
	result, err := d.loadAndKill(ctx)
	if err != nil {
		return err
	}
	if err := c.StopAll(ctx); err != nil {
		return err
	}
	d.say("stop", "all nodes stopped cleanly")
	fmt.Fprintln(d.stdout)
	all := workload.Report{Load: result, Checks: workload.ChecksOf(result, workload.CheckLimits{Failures: -1})}
	if err := all.WriteText(d.stdout); err != nil {
		return err
	}
	d.verdict.success = "a node was killed under load and no acknowledged write was lost; the longest write stall, including failover, was " +
		workload.FormatStall(result.Unavailable())
	return verdictError(&all)
}

// setAndGet writes a key through the first node and reads it through each other
// node.
func (d *demo) setAndGet(ctx context.Context) error {
	const key, value = "greeting", "hello, cluster"
	for i, n := range d.cluster.Nodes() {
		c, err := client.New(client.Config{Endpoints: []string{n.HTTPAddr}})
		if err != nil {
			return err
		}
		defer c.Close()
		if i == 0 {
			if _, err := c.Set(ctx, key, []byte(value)); err != nil {
				return err
			}
			d.say("set", "%s = %q through %s", key, value, n.ID)
			continue
		}
		got, err := c.Get(ctx, key)
		if err != nil {
			return err
		}
		if string(got.Data) != value {
			return fmt.Errorf("get %q through %s returned %q, want %q", key, n.ID, got.Data, value)
		}
		d.say("get", "%s = %q through %s", key, got.Data, n.ID)
	}
	return nil
}

// loadAndKill kills and restarts a primary under load. The load continues until
// shortly after the node is in sync again.
func (d *demo) loadAndKill(ctx context.Context) (*workload.Result, error) {
	store, err := target.Open(ctx, target.Client, target.Options{Endpoints: d.cluster.Endpoints()})
	if err != nil {
		return nil, err
	}
	defer func() { _ = store.Close() }()
	cfg := workload.Defaults()
	d.say("load", "%s", cfg.Describe())
	result, err := workload.During(ctx, cfg, store, d.killAndRestart)
	if err != nil {
		return nil, err
	}
	d.say("read back", "%d keys, %d writes were acknowledged", result.Verified, result.Writes.OK)
	return result, nil
}

func (d *demo) killAndRestart(ctx context.Context) error {
	if err := sleep.ForCause(ctx, calm); err != nil {
		return err
	}
	status, err := d.cluster.Status(ctx)
	if err != nil {
		return err
	}
	victim, led, err := d.cluster.Busiest(status)
	if err != nil {
		return err
	}
	id := d.cluster.Nodes()[victim].ID
	d.say("kill -9", "%s (pid %d), the primary of %d partitions", id, d.cluster.Nodes()[victim].PID(), led)
	if err := d.cluster.Kill9(ctx, victim); err != nil {
		return err
	}
	if err := d.cluster.WaitReady(ctx); err != nil {
		return err
	}
	d.say("failover", "a status poll confirms that every partition has a primary again")
	if err := sleep.ForCause(ctx, absence); err != nil {
		return err
	}
	if err := d.cluster.Restart(ctx, victim); err != nil {
		return err
	}
	d.say("restart", "%s with its existing data", id)
	if err := d.cluster.WaitInSync(ctx); err != nil {
		return err
	}
	d.say("in sync", "%s has caught up on the writes it missed", id)
	return sleep.ForCause(ctx, calm)
}
