package harness

import (
	"context"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
)

// StartWired starts one node for each zone in the list, each in its own network namespace. A zone may
// be "". It skips the test if this machine cannot create namespaces.
func StartWired(t *testing.T, ctx context.Context, zones []string, env ...string) (*localcluster.Cluster, *wire.Network) {
	t.Helper()
	if why := wire.Lacks(t.Context()); why != "" {
		t.Skip(why)
	}
	network, err := wire.New(ctx, 1)
	must(t, "network", err)
	t.Cleanup(func() { must(t, "close", network.Close()) })
	placed := 0
	c, err := localcluster.Start(ctx, localcluster.Options{
		Binary: gobuild.Program(t, "cmd/kvnode"), Nodes: len(zones), Dir: t.TempDir(), JoinToken: identity.NewToken(), Env: append(env, "ANONYMOUS=true"),
		Place: func(id string) (localcluster.Place, error) {
			host, enter, err := network.Attach(ctx, id)
			placed++
			return localcluster.Place{Host: host, Enter: enter, Env: []string{"ZONE=" + zones[placed-1]}}, err
		},
	})
	must(t, "cluster", err)
	t.Cleanup(func() {
		c.Close()
		LogIfFailed(t, c)
	})
	must(t, "wait", c.WaitBalanced(ctx))
	return c, network
}
