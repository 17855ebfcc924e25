package scan

import (
	"context"
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// failingStore has endless keys, and becomes unavailable after it has deleted some.
type failingStore struct{ deletes int }

func (*failingStore) Scan(_ context.Context, req Query) (api.ScanAnswer, error) {
	return api.ScanAnswer{Items: make([]api.ScanItem, req.Limit), Cursor: req.Resume()}, nil
}

func (f *failingStore) DeleteKeys(_ context.Context, _ route.Client, keys [][]byte) (int64, error) {
	n := min(len(keys), f.deletes)
	if f.deletes -= n; n < len(keys) {
		return int64(n), api.ErrUnavailable
	}
	return int64(n), nil
}

func TestInterruptedDeletionSaysWhatItDid(t *testing.T) {
	req := Range{Prefix: []byte("a")}
	deleteFrom := func(store *failingStore) (api.DeleteAnswer, error) {
		return deleteRange(t.Context(), store, store, req, false)
	}
	if _, err := deleteFrom(&failingStore{}); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("before any deletion: %v", err)
	}
	_, err := deleteFrom(&failingStore{1500})
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != api.CodeOutcomeUnknown || e.Details[kvwire.DetailDeleted] != "1500" {
		t.Errorf("after 1500 deletions: %#v", err)
	}
	for limit, want := range map[int]int64{1200: 1200, 9000: 1500} {
		req.Limit = limit
		if answer, err := deleteFrom(&failingStore{1500}); err != nil || answer != (api.DeleteAnswer{Matched: want, Deleted: want, Cursor: req.firstPage().Resume()}) {
			t.Errorf("with a limit of %d: %+v, %v", limit, answer, err)
		}
	}
}
