package route_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

func TestMGet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		var keys [][]byte
		for i := range 40 {
			keys = append(keys, fmt.Append(nil, i))
			if i%3 != 0 {
				nodes["a"].Set(fmt.Sprint(i), fmt.Sprint("value of ", i))
			}
		}
		keys = append(keys, keys[1])
		for id, p := range nodes {
			results, err := p.Batches.MGet(storetest.Context(t), route.Client{}, keys)
			if err != nil || len(results) != len(keys) {
				t.Fatalf("%s: %d results, %v", id, len(results), err)
			}
			for i, r := range results {
				k := i % 40
				if i == 40 {
					k = 1
				}
				if r.Found != (k%3 != 0) || r.Found && string(r.Value) != fmt.Sprint("value of ", k) {
					t.Errorf("%s: key %d is %+v", id, k, r)
				}
			}
		}
		for name, tt := range map[string]struct {
			keys [][]byte
			err  error
		}{
			"no keys":      {nil, api.ErrBadRequest},
			"too many":     {make([][]byte, api.MaxLargeBatchCommands+1), api.ErrTooLarge},
			"an empty key": {[][]byte{nil}, api.ErrBadRequest},
			"a long key":   {[][]byte{make([]byte, api.MaxKeyBytes+1)}, api.ErrTooLarge},
		} {
			if _, err := nodes["a"].Batches.MGet(storetest.Context(t), route.Client{}, tt.keys); !errors.Is(err, tt.err) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if _, err := nodes["a"].Batches.MGet(storetest.Context(t), route.Client{NoForward: true}, keys); !errors.Is(err, api.ErrNotPrimary) {
			t.Errorf("without forwarding: %v", err)
		}
		large := bytes.Repeat([]byte("x"), limits.Small.Value)
		for i := range 6 {
			if _, err := storetest.Set(storetest.Context(t), nodes["a"].Batches, keys[i], large); err != nil {
				t.Fatal(err)
			}
		}
		if results, err := nodes["a"].Batches.MGet(storetest.Context(t), route.Client{}, keys); err != nil || !bytes.Equal(results[5].Value, large) {
			t.Errorf("more than a small answer holds: %v", err)
		}
	})
}
