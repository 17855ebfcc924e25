package keyrange

import (
	"context"
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

// failing has endless keys, and becomes unavailable after it has deleted some.
type failing struct{ deletes int }

func (*failing) Scan(_ context.Context, req scan.Query) (api.ScanAnswer, error) {
	return api.ScanAnswer{Items: make([]api.ScanItem, req.Limit), Cursor: req.Resume()}, nil
}

func (f *failing) DeleteKeys(_ context.Context, _ route.Client, keys [][]byte) (int64, error) {
	n := min(len(keys), f.deletes)
	if f.deletes -= n; n < len(keys) {
		return int64(n), api.ErrUnavailable
	}
	return int64(n), nil
}

func TestInterruptedDeletionSaysWhatItDid(t *testing.T) {
	req := Range{Prefix: []byte("a")}
	if _, err := Delete(t.Context(), &failing{}, req, false); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("before any deletion: %v", err)
	}
	_, err := Delete(t.Context(), &failing{1500}, req, false)
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != api.CodeOutcomeUnknown || e.Details[api.DetailDeleted] != "1500" {
		t.Errorf("after 1500 deletions: %#v", err)
	}
	for limit, want := range map[int]int64{1200: 1200, 9000: 1500} {
		req.Limit = limit
		if answer, err := Delete(t.Context(), &failing{1500}, req, false); err != nil || answer != (api.DeleteAnswer{Matched: want, Deleted: want, Cursor: req.scan().Resume()}) {
			t.Errorf("with a limit of %d: %+v, %v", limit, answer, err)
		}
	}
}
