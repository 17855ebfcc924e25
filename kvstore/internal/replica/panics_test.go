package replica_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestOnlyAPanicInTheProtocolStopsTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")["a"]
		for _, op := range []api.Op{api.OpGet, api.OpSet} {
			a.Set("other", "the replica is not locked")
			err := func() (err error) {
				defer a.Router.Recover(func(recovered error) { err = recovered })
				return a.Core.Replicas.ExecuteFaultily(api.Command{Op: op, Key: []byte("k")})
			}()
			if failure := a.Core.Engine.Failure(); !errors.Is(err, api.ErrOutcomeUnknown) || (failure != nil) != (op == api.OpSet) {
				t.Errorf("%s: the request ends with %v, and the node with %v", op, err, failure)
			}
		}
	})
}
