package replica_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.NewNode(t, c, "a")
		a.Start()
		a.Set("key", "value")
		a.Want("key", "value")
		if _, err := a.Batches.Get(t.Context(), route.Client{}, []byte("absent")); !errors.Is(err, api.ErrNotFound) {
			t.Fatal(err)
		}
		for _, want := range []struct {
			name, label string
			value       float64
		}{
			{"kvstore_requests_total", "not_found", 1},
			{"kvstore_partitions_served", "", 1},
			{"kvstore_damaged_partitions", "", 0},
			{"kvstore_open_scans", "", 0},
		} {
			if got := a.Metric(want.name, want.label); got != want.value {
				t.Errorf("%s %s is %v, want %v", want.name, want.label, got, want.value)
			}
		}
	})
}
