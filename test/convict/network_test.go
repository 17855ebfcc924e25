//go:build convict

package convict

import (
	"context"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/faults/driver"
	"github.com/skshohagmiah/clusterkit/internal/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// parted is a cluster whose faults a nemesis injects. For example, it cuts the
// links between nodes in network namespaces.
type parted struct {
	*driver.Processes
	faults []nemesis.Strike
}

// severed is how long a link stays cut. It is long enough for the cluster to
// depose a node that is cut off. It is shorter than the timeout of requests, so
// the node can still acknowledge pending writes when the link works again.
var severed = nemesis.Span{Min: 1500 * time.Millisecond, Max: 2200 * time.Millisecond}

// startParted sets the binary in o, and starts the cluster.
func startParted(t *testing.T, rule, faults string, o driver.Options) *parted {
	t.Helper()
	strikes, err := nemesis.Parse(faults)
	if err != nil {
		t.Fatal(err)
	}
	o.Binary = build(t, rule)
	return &parted{harness.StartFaultable(t, t.Context(), o), strikes}
}

func (p parted) redisAddrs() []string { return p.RedisEndpoints() }

func (p parted) open(ctx context.Context) (target.Target, error) {
	return target.Open(ctx, target.HTTP, target.Options{Endpoints: p.Endpoints(), Timeout: opTimeout})
}

// hurt injects one fault. A cluster with a broken rule may not recover. In that
// case the test checks what can still be read.
func (p parted) hurt(ctx context.Context, round int) error {
	_, err := nemesis.Run(ctx, nemesis.Options{
		Driver:        p,
		Plan:          nemesis.Plan{Strikes: p.faults, Seed: uint64(round), Hold: severed, Calm: nemesis.Span{Min: undisturbed, Max: undisturbed}},
		RecoverWithin: 30 * time.Second,
	})
	if err != nil && ctx.Err() != nil {
		return err
	}
	return sleep.ForCause(ctx, undisturbed)
}

func (p parted) heal(context.Context) error { return nil } // the nemesis has

func (p parted) finish(v *check.Verdict) error {
	logs, err := p.Logs(context.Background())
	if err != nil {
		return err
	}
	return addLogs(v, logs)
}

// addLogs adds findings from the logs of the nodes.
func addLogs(v *check.Verdict, logs map[string]string) error {
	var served []check.Tenure
	for node, file := range logs {
		tenures, err := check.ReadTenuresFile(node, file)
		if err != nil {
			return err
		}
		served = append(served, tenures...)
		crashed, err := check.CrashesFile(node, file)
		if err != nil {
			return err
		}
		v.Add(crashed...)
		diverged, err := check.ContradictionsFile(node, file)
		if err != nil {
			return err
		}
		v.Add(diverged...)
	}
	v.Add(check.Epochs(served)...)
	return nil
}
