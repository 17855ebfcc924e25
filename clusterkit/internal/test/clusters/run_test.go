package clusters_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestRunReturnsAnErrorOnlyIfTheNodeHasFailed(t *testing.T) {
	inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
		run := func(ctx context.Context, id string, config *clusterkit.Config, whenReady func()) error {
			l.move(id)
			l.joins[id] = three
			o := clusterkit.Options{NodeID: id, DataDir: t.TempDir(), Config: config, ManagedReplication: true, Clock: c.Clock("node-1"), Logger: slog.New(slog.DiscardHandler)}
			l.set(&o)
			ck, err := clusterkit.NewClusterKit(o)
			succeeds(t, err)
			result := make(chan error)
			go func() { result <- clusterkit.Run(ctx, ck) }()
			if ck.Ready(ctx) == nil {
				whenReady()
			}
			return <-result
		}
		succeeds(t, c.Node("node-1").PauseMoves(t.Context()))
		succeeds(t, run(t.Context(), "leaves", nil, func() { succeeds(t, c.Node("node-1").Decommission(t.Context(), "leaves")) }))

		ctx, interrupt := context.WithCancel(t.Context())
		succeeds(t, run(ctx, "stops", nil, interrupt))

		if err := run(t.Context(), "foreign", &clusterkit.Config{ClusterName: "other"}, nil); !errors.Is(err, clusterkit.ErrJoinRefused) {
			t.Errorf("a node of another cluster: %v", err)
		}
	})
}
