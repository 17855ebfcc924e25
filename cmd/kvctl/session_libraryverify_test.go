package main

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// storageOfOneItem keeps only the last item that it has stored.
func storageOfOneItem(held *atomic.Pointer[clusterkit.Item]) clusterkit.Storage {
	return clusterkit.Storage{
		Read: func(_ context.Context, _, after string, _ int, yield func(clusterkit.Item) bool) error {
			if item := held.Load(); item != nil && item.Key > after {
				yield(*item)
			}
			return nil
		},
		Store: func(_ context.Context, _ string, items []clusterkit.Item) error {
			held.Store(&items[0])
			return nil
		},
		Delete: func(context.Context, string) error { return nil },
	}
}

func TestVerifyRepairsTheReplicaOfAnApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var db *clusterkit.DB
		var held *atomic.Pointer[clusterkit.Item]
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 1},
			Options: func(o *clusterkit.Options) { o.Token, o.Insecure = libraryToken, true },
			Prepare: func(ck *clusterkit.ClusterKit) {
				held = new(atomic.Pointer[clusterkit.Item])
				db = clusterkit.NewDB(ck, storageOfOneItem(held))
			},
		})
		c.WaitHealthy()
		o := libraryOperator(t, c, libraryToken)
		must(t, "write", db.Write(t.Context(), clusterkit.Item{Key: "\x1b[2J"}))
		o.says("partition verify --all", "node-3", "ok")

		held.Store(nil)
		got := o.try(t.Context(), "", "partition", "verify", "partition-0")
		if got.code != session.ExitUnequal || !strings.Contains(got.stdout, `repaired 1 of 1 differing keys, such as "\x1b[2J"`) {
			t.Errorf("after a lost item: %+v", got)
		}
		o.says("partition verify --all", "ok")
		o.refused("no such partition", "partition", "verify", "partition-9")
	})
}
