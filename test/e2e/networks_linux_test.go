package e2e

import (
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestClientsFromTheDefaultGateway runs the nodes like containers, whose host publishes their ports.
// Only the first node knows a name of that host.
func TestClientsFromTheDefaultGateway(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Program(t, "redis-cli")
	ctx := harness.Within(t, 2*time.Minute)
	c := harness.New(t, localcluster.Options{
		Nodes: 2, Namespaces: true, JoinToken: identity.NewToken(),
		Env: []string{"ANONYMOUS=true", "PARTITION_COUNT=4", "REPLICATION_FACTOR=2"},
		Place: func(id string) (localcluster.Place, error) {
			if id != "node-1" {
				return localcluster.Place{}, nil
			}
			return localcluster.Place{Env: []string{"HOST_NAMES=127.0.0.1"}}, nil
		},
	})
	var published []string
	for _, n := range c.Nodes() {
		out, err := runWith(ctx, nil, "ip", "-n", filepath.Base(c.Network.Namespace(n.ID)), "route", "add", "default", "via", c.Network.HostAddress())
		must(t, "route: "+out, err)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, "listen", err)
		host, _, _ := net.SplitHostPort(n.HTTPAddr)
		_, port, _ := net.SplitHostPort(l.Addr().String())
		n.RESPClusterAddr, published = net.JoinHostPort(host, port), append(published, l.Addr().String())
		balance(t, l, n.RESPClusterAddr)
		must(t, "start", n.Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	for _, addr := range append(published, c.Nodes()[1].RESPClusterAddr) {
		useAllSlots(t, ctx, addr, nil, "")
	}
}
