// Package keyrange counts and deletes the keys in a range. Both follow a sorted scan page by page,
// so they see what it sees, and are not atomic.
package keyrange

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

// Store reads and deletes keys. [access.Store] implements it.
type Store interface {
	Scan(ctx context.Context, req scan.Query) (api.ScanAnswer, error)
	DeleteKeys(ctx context.Context, req route.Client, keys [][]byte) (int64, error)
}

// Range selects keys, like a [scan.Query].
type Range struct {
	Prefix, Start, End []byte
	Database           int
	Cursor             string
	// Limit is the most keys to handle, or 0 for all. With a limit, the work also stops when a
	// quarter of the time of the context has passed, or when a partition is unavailable after some
	// progress. The answer then has a cursor.
	Limit int
}

func (req Range) scan() scan.Query {
	return scan.Query{Database: req.Database, Prefix: req.Prefix, Start: req.Start, End: req.End, Cursor: req.Cursor, Partition: -1, Sorted: true, KeysOnly: true}
}

// Count returns the number of keys.
func Count(ctx context.Context, store Store, req Range) (answer api.CountAnswer, err error) {
	answer.Count, answer.Cursor, err = walk(ctx, store, req, func(items []api.ScanItem) (int64, error) { return int64(len(items)), nil })
	return answer, err
}

// Delete deletes the keys in ascending order, or only counts them in a dry run. It refuses a request
// that has neither a prefix nor both bounds. If it fails after a deletion, the error is
// [api.ErrOutcomeUnknown], because every other error says that nothing was executed.
func Delete(ctx context.Context, store Store, req Range, dryRun bool) (answer api.DeleteAnswer, err error) {
	if len(req.Prefix) == 0 && (len(req.Start) == 0 || len(req.End) == 0) {
		return answer, api.Errorf(api.CodeBadRequest, "prefix: it is missing, and nothing was deleted: give a prefix, or both start and end")
	}
	session := access.From(ctx)
	prefix, err := req.scan().KeyPrefix()
	database := req.scan().KeyDatabase()
	if err == nil {
		err = session.CheckPrefix(api.RoleReadWrite, database, prefix)
	}
	if err != nil {
		return answer, err
	}
	answer.Matched, answer.Cursor, err = walk(ctx, store, req, func(items []api.ScanItem) (int64, error) {
		if dryRun {
			return int64(len(items)), nil
		}
		keys := make([][]byte, len(items))
		for i, item := range items {
			keys[i] = item.Key
		}
		n, err := store.DeleteKeys(ctx, route.Client{Database: database, Rights: session}, keys)
		if answer.Deleted += n; err != nil {
			return n, err // the next attempt finds the others again
		}
		return int64(len(items)), nil
	})
	if err != nil && (answer.Deleted > 0 || errors.Is(err, api.ErrOutcomeUnknown)) {
		err = api.Errorf(api.CodeOutcomeUnknown, "the deletion is incomplete, repeat it to delete the rest: %v", err).With(api.DetailDeleted, strconv.FormatInt(answer.Deleted, 10))
	}
	return answer, err
}

// walk passes the pages to f, and sums the keys that f has handled. The pages grow, so that a short
// timeout is enough for the first.
func walk(ctx context.Context, store Store, req Range, f func([]api.ScanItem) (int64, error)) (keys int64, cursor string, err error) {
	began, next := time.Now(), req.scan()
	deadline, timed := ctx.Deadline()
	for size := api.MaxScanItems; ; size = min(2*size, scan.MaxSortedItems) {
		if next.Limit = size; req.Limit > 0 {
			next.Limit = min(size, req.Limit-int(keys))
		}
		page, err := store.Scan(ctx, next)
		if err == nil {
			var handled int64
			handled, err = f(page.Items)
			keys += handled
		}
		if req.Limit > 0 && keys > 0 && errors.Is(err, api.ErrUnavailable) {
			return keys, next.Resume(), nil
		} else if err != nil {
			return keys, "", err
		}
		next.Cursor = page.Cursor
		if page.Cursor == "" || req.Limit > 0 && (keys == int64(req.Limit) || timed && 3*time.Since(began) > time.Until(deadline)) {
			return keys, page.Cursor, nil
		}
		if ctx.Err() != nil {
			return keys, "", api.Errorf(api.CodeUnavailable, "the time was not enough for all keys: allow more, or use %s and continue with the cursor", api.QueryLimit)
		}
	}
}
