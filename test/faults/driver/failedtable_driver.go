package driver

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// FailTable keeps a primary from creating one table of a compaction.
func (r *Real) FailTable(ctx context.Context, node string) (what string, err error) {
	i, err := r.cluster.Index(node)
	if err != nil {
		return "", err
	}
	cl, err := client.New(client.Config{Endpoints: r.Endpoints()})
	if err != nil {
		return "", err
	}
	defer cl.Close()
	f, err := InjectFailedTable(ctx, r.cluster, i, cl, FailedTableKeyBytes)
	if err != nil {
		return "", err
	}
	inSync := func(ctx context.Context) error { return f.Supervise(ctx, r.AwaitInSync) }
	for _, step := range []func(context.Context) error{f.ReadBack, inSync, f.ReadBack, f.Clear} {
		if err := step(ctx); err != nil {
			return f.Table, err
		}
	}
	if f.Ends > 0 {
		return f.Table + "; the node ended", nil
	}
	return f.Table, nil
}
