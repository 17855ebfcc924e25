package route_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// unjoined is the control plane of a node that has not found its cluster.
type unjoined struct{ *storetest.Handle }

func (unjoined) Map() *clusterkit.Map { return nil }

func (unjoined) Watch(ctx context.Context) <-chan *clusterkit.Map {
	maps := make(chan *clusterkit.Map)
	context.AfterFunc(ctx, func() { close(maps) })
	return maps
}

func TestRequestWithoutKeysIsRefusedWithoutAMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
		n, err := core.Open(unjoined{a.Cluster}, a.Options())
		if err != nil {
			t.Fatal(err)
		}
		router, by := n.Router, &route.Caller{Context: storetest.Context(t), Task: task.New()}
		t.Cleanup(func() {
			by.Task.Close()
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		})
		for by.Database = range 2 {
			if _, err := router.Do(by, storetest.Parse("EVAL return 0")); !errors.Is(err, api.ErrUnavailable) {
				t.Errorf("database %d: %v", by.Database, err)
			}
		}
	})
}
