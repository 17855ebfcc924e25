package backup

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestAFreezeWithoutThawEndsByItselfAndDelaysNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.Start(t, storetest.NewControl(t, 1, "a"), "a")["a"]
		a.Set("key", "old")
		service := New(a.Core)
		if _, err := service.serveFreeze(t.Context(), freezeRequest{Limit: minFreezeLimit}); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		a.Want("key", "old")
		if took := time.Since(began); took >= minFreezeLimit {
			t.Errorf("the read took %v", took)
		}
		a.Set("key", "new")
		if took := time.Since(began); took < minFreezeLimit || took > minFreezeLimit+20*time.Millisecond {
			t.Errorf("the write ended after %v, want %v", took, minFreezeLimit)
		}
	})
}

func TestCommittedCut(t *testing.T) {
	m := &clusterkit.Map{
		Config:     clusterkit.Config{MinInSync: 2},
		Nodes:      []clusterkit.Node{{ID: "a", Alive: true}, {ID: "b", Alive: true}, {ID: "c"}},
		Partitions: make([]clusterkit.Partition, 1),
	}
	end := api.LogPosition{Epoch: 2, LSN: 7}
	for name, tc := range map[string]struct {
		follower        string
		committed, want api.LogPosition
		waited          time.Duration
		waits           bool
	}{
		"the end is committed":       {follower: "b", committed: end, want: end},
		"later entries are too":      {follower: "b", committed: api.LogPosition{Epoch: 2, LSN: 9}, want: end},
		"the end is not committed":   {follower: "b", committed: api.LogPosition{Epoch: 2, LSN: 6}, waited: time.Minute, waits: true},
		"the end may still be":       {follower: "c", committed: api.LogPosition{Epoch: 2, LSN: 6}, waits: true},
		"the end cannot be":          {follower: "c", committed: api.LogPosition{Epoch: 2, LSN: 6}, waited: stuckAfter, want: api.LogPosition{Epoch: 2, LSN: 6}},
		"the primary was replaced":   {follower: "b", committed: api.LogPosition{Epoch: 3, LSN: 9}},
		"an older primary responded": {follower: "c", committed: api.LogPosition{Epoch: 1, LSN: 5}},
	} {
		m.Partitions[0].InSync = []clusterkit.Member{{Node: "a"}, {Node: tc.follower}}
		got, err := committedCut(m, []api.LogPosition{end}, []api.LogPosition{tc.committed}, tc.waited)
		if tc.want == (api.LogPosition{}) {
			if err == nil || errors.Is(err, errUncommitted) != tc.waits {
				t.Errorf("%s: %v, %v", name, got, err)
			}
			continue
		}
		if err != nil || !slices.Equal(got, []api.LogPosition{tc.want}) {
			t.Errorf("%s: %v, %v, want %v", name, got, err, tc.want)
		}
	}
}
