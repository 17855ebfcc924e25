package transfer

import (
	"context"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// withCluster calls do with the cluster. --timeout limits each request.
func (k *kvctl) withCluster(ctx context.Context, do func(archive.Cluster) error) error {
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	defer session.ConnectEarly(ctx, c)()
	return k.AsAdmin(ctx, func(_ context.Context, a *session.Admin) error {
		authority, err := a.Login.Fingerprint()
		if err != nil {
			return err
		}
		call := func(ctx context.Context, method, path string, body, answer any) error {
			return k.InTime(ctx, func(ctx context.Context) error {
				_, err := a.Call(ctx, method, path, body, answer)
				return err
			})
		}
		cluster := archive.Cluster{Client: c, Authority: authority, Call: call, OutlastLarge: k.OutlastLarge}
		if k.UsesDB {
			cluster.DB = k.NewDB(a)
			if err := cluster.DB.Check(ctx); err != nil {
				return err
			}
		}
		return do(cluster)
	})
}

// connectBulk prepares a client for an import or export.
func (k *kvctl) connectBulk(ctx context.Context, c *client.Client) (cluster *bulk.Cluster, err error) {
	err = k.InTime(ctx, func(ctx context.Context) (err error) {
		cluster, err = bulk.Connect(ctx, c)
		return err
	})
	return cluster, err
}
