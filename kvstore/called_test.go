package kvstore_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// The application of this test never calls Wait, so nothing closes the store.
func TestASecondClusterServesNothingOnceItIsCalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var first *kvstore.Store
		c := kvtest.New(t, kvtest.Config{Open: func(control clusterkit.Options, o kvstore.Options) (_ *kvstore.Store, err error) {
			if control.NodeID != "node-1" {
				return kvstore.New(control, o)
			}
			control.JoinAddr = ""
			first, err = kvstore.New(control, o)
			return first, err
		}})
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		c.Wipe("node-1")
		c.Restart("node-1")
		if _, err := first.Client().Set(t.Context(), "key", []byte("second")); err != nil {
			t.Fatal(err)
		}

		c.Restart("node-2")
		<-first.ClusterKit().Done()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := first.Client().Get(ctx, "absent"); err == nil || errors.Is(err, api.ErrNotFound) {
			t.Errorf("a read returns %v", err)
		}
		if _, err := first.Client().Set(t.Context(), "key", []byte("later")); err == nil {
			t.Error("a write was acknowledged")
		}
		if err := first.Wait(t.Context()); !errors.Is(err, clusterkit.ErrSecondCluster) {
			t.Errorf("Wait returns %v", err)
		}
	})
}
