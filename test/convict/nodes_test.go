//go:build convict

package convict

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/faults/driver"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// build builds a kvnode that breaks a rule of package mutation, or none
// if rule is "". It returns the path of the binary.
func build(t *testing.T, rule string) string {
	t.Helper()
	if rule == "" {
		return harness.Program(t, "kvnode")
	}
	dir := t.TempDir()
	overlay, err := mutation.Overlay(dir, rule)
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "kvnode")
	out, err := gobuild.Command(t.Context(), binary, "-overlay", overlay, "github.com/skshohagmiah/clusterkit/cmd/kvnode").CombinedOutput()
	if err != nil {
		t.Fatalf("build kvnode: %v\n%s", err, out)
	}
	return binary
}

// act is a fault that a test injects into a cluster under load.
type act func(ctx context.Context, c *localcluster.Cluster) error

// nodes returns the tests with clusters of kvnode.
func nodes() []charge {
	kvnode := func(what, faults, rule string, acts ...act) charge {
		return charge{what: what, faults: faults, right: rule == "", start: func(t *testing.T) suspect {
			return startCluster(t, rule, acts)
		}}
	}
	network := func(what, faults, rule, strikes string) charge {
		return charge{what: what, faults: faults, right: rule == "", needs: driver.NamespacesLack, start: func(t *testing.T) suspect {
			return startParted(t, rule, strikes, driver.Options{Namespaces: true})
		}}
	}
	return []charge{
		kvnode("nothing", "kill a primary, pause a primary, kill all, strand a primary", "", killPrimary, pausePrimary, killAll, strandPrimary),
		onSlowDisks("nothing", ""),
		onSlowDisks("replicas answer before the disk has the entries", "ack-before-fsync"),
		kvnode("a primary serves before its no-op is committed", "kill a primary", "serve-early", killPrimary),
		kvnode("a new epoch drops what is not known to be committed", "kill a primary", "truncate-to-commit", killPrimary),
		kvnode("reads need neither lease nor confirmation", "pause a primary", "read-without-lease", pausePrimary),
		network("nothing", "cut a node off, by the network", "", "partition:halves"),
		network("entries of a deposed primary are accepted", "cut a node off, by the network", "accept-lower-epochs", "partition:halves"),
		network("a follower reads without its read lease", "cut a node off, by the network", "copy-without-lease", "partition:halves"),
		kvnode("a read, or a failed condition, is answered from uncommitted state", "strand a primary", "answer-uncommitted", strandPrimary),
		behindClient("a client that sends writes of unknown outcome again", "kill a primary", killPrimary,
			func(t target.Target) target.Target { return again{t} }),
	}
}

// cluster is a suspect that consists of kvnode processes.
type cluster struct {
	*localcluster.Cluster
	acts []act
}

func startCluster(t *testing.T, rule string, acts []act, env ...string) *cluster {
	t.Helper()
	c := &cluster{harness.Start(t, t.Context(), localcluster.Options{Binary: build(t, rule), Env: env}), acts}
	if err := c.heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *cluster) open(ctx context.Context) (target.Target, error) {
	return target.Open(ctx, target.HTTP, target.Options{Endpoints: c.Endpoints(), Timeout: opTimeout})
}

func (c *cluster) redisAddrs() []string {
	var addrs []string
	for _, n := range c.Nodes() {
		addrs = append(addrs, n.RESPAddr)
	}
	return addrs
}

const undisturbed = time.Second

func (c *cluster) hurt(ctx context.Context, round int) error {
	if err := sleep.ForCause(ctx, undisturbed); err != nil {
		return err
	}
	if err := c.acts[(round-1)%len(c.acts)](ctx, c.Cluster); err != nil {
		return c.unlessCrashed(err)
	}
	return sleep.ForCause(ctx, undisturbed)
}

// unlessCrashed returns err, or nil if a node has crashed. A crash is a
// finding, so errors that follow from it do not fail the test.
func (c *cluster) unlessCrashed(err error) error {
	if found, _ := c.crashes(); len(found) > 0 {
		return nil
	}
	return err
}

func (c *cluster) crashes() ([]check.Finding, error) {
	var all []check.Finding
	for _, n := range c.Nodes() {
		found, err := check.CrashesFile(n.ID, n.LogFile)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// heal starts all stopped nodes. A cluster with a broken rule may not recover.
// In that case the test checks what can still be read.
func (c *cluster) heal(ctx context.Context) error {
	for i, n := range c.Nodes() {
		if !n.Running() {
			if err := c.Restart(ctx, i); err != nil {
				return c.unlessCrashed(err)
			}
		}
	}
	waiting, cancel := context.WithTimeout(ctx, 45*time.Second)
	defer cancel()
	if err := c.WaitInSync(waiting); err != nil && ctx.Err() != nil {
		return err
	}
	return nil
}

func (c *cluster) finish(v *check.Verdict) error {
	logs := map[string]string{}
	for _, n := range c.Nodes() {
		logs[n.ID] = n.LogFile
	}
	return addLogs(v, logs)
}

// busiest returns the node that is primary of the most partitions.
func busiest(ctx context.Context, c *localcluster.Cluster) (int, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return 0, err
	}
	i, _, err := c.Busiest(status)
	return i, err
}

func killPrimary(ctx context.Context, c *localcluster.Cluster) error {
	i, err := busiest(ctx, c)
	if err == nil {
		err = c.Kill9(ctx, i)
	}
	if err != nil {
		return err
	}
	return sleep.ForCause(ctx, 4*time.Second)
}

func killAll(ctx context.Context, c *localcluster.Cluster) error { return c.KillAll(ctx) }

// pausePrimary pauses a primary until other nodes have taken over. The pause is
// shorter than the timeout of the clients.
func pausePrimary(ctx context.Context, c *localcluster.Cluster) error {
	i, err := busiest(ctx, c)
	if err == nil {
		err = c.Pause(i)
	}
	if err != nil {
		return err
	}
	return errors.Join(sleep.ForCause(ctx, opTimeout-300*time.Millisecond), c.Continue(i))
}

// strandPrimary pauses the other nodes, so that a primary has writes that no
// other node has. Then it kills the primary and resumes the others.
func strandPrimary(ctx context.Context, c *localcluster.Cluster) error {
	primary, err := busiest(ctx, c)
	if err != nil {
		return err
	}
	var errs []error
	for i := range c.Nodes() {
		if i != primary {
			errs = append(errs, c.Pause(i))
		}
	}
	errs = append(errs, sleep.ForCause(ctx, 700*time.Millisecond), c.Kill9(ctx, primary))
	for i := range c.Nodes() {
		if i != primary {
			errs = append(errs, c.Continue(i))
		}
	}
	return errors.Join(append(errs, sleep.ForCause(ctx, 4*time.Second))...)
}

// behindClient returns the test of a correct cluster whose clients are wrong.
func behindClient(what, faults string, fault act, wrap func(target.Target) target.Target) charge {
	return charge{what: what, faults: faults, start: func(t *testing.T) suspect {
		return wrapped{startCluster(t, "", []act{fault}), wrap}
	}}
}

// wrapped is a suspect with other clients.
type wrapped struct {
	suspect
	wrap func(target.Target) target.Target
}

func (w wrapped) open(ctx context.Context) (target.Target, error) {
	t, err := w.suspect.open(ctx)
	return w.wrap(t), err
}

// again retries writes that may have been executed.
type again struct{ target.Target }

func (a again) Do(ctx context.Context, op target.Op) (target.Result, error) {
	var err error
	for range 3 {
		var r target.Result
		if r, err = a.Target.Do(ctx, op); err == nil || target.OutcomeOf(err) != target.Unknown {
			return r, err
		}
	}
	return target.Result{}, fmt.Errorf("three times: %w", err)
}
