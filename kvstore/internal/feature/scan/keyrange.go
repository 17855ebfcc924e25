package scan

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Range selects the keys to count or delete, like a [Query]. Both follow a sorted scan page by page,
// so they see what it sees, and are not atomic.
type Range struct {
	Prefix, Start, End []byte
	Database           int
	Cursor             string
	// Limit is the most keys to handle, or 0 for all. With a limit, the work also stops when a
	// quarter of the time of the context has passed, or when a partition is unavailable after some
	// progress. The answer then has a cursor.
	Limit int
	// Permissions are nil if the sender may do everything.
	Permissions *access.Session
}

// keyDeleter deletes keys. [route.Runner] implements it.
type keyDeleter interface {
	DeleteKeys(ctx context.Context, client route.Client, keys [][]byte) (int64, error)
}

// firstPage returns the query for the first page of the range, without a limit.
func (keyRange Range) firstPage() Query {
	return Query{
		Database:  keyRange.Database,
		Prefix:    keyRange.Prefix,
		Start:     keyRange.Start,
		End:       keyRange.End,
		Cursor:    keyRange.Cursor,
		Partition: -1,
		Sorted:    true,
		KeysOnly:  true,
	}
}

// CountRange returns the number of keys.
func (sc *Scanner) CountRange(ctx context.Context, keyRange Range) (api.CountAnswer, error) {
	count, cursor, err := walkRange(ctx, sc, keyRange, func(items []api.ScanItem) (int64, error) {
		return int64(len(items)), nil
	})
	return api.CountAnswer{Count: count, Cursor: cursor}, err
}

// DeleteRange deletes the keys in ascending order, or only counts them in a dry run. It refuses a request
// that has neither a prefix nor both bounds. If it fails after a deletion, the error is
// [api.ErrOutcomeUnknown], because every other error says that nothing was executed.
func (sc *Scanner) DeleteRange(ctx context.Context, keyRange Range, dryRun bool) (api.DeleteAnswer, error) {
	deletion := Deletion{
		Command:  "DELETE " + kvwire.PathKeys,
		User:     keyRange.Permissions.User().Name,
		Database: keyRange.firstPage().KeyDatabase(),
		Prefix:   string(keyRange.Prefix),
		Start:    string(keyRange.Start),
		End:      string(keyRange.End),
	}
	answer, err := deleteRange(ctx, sc, sc.core.Batches, keyRange, dryRun)
	executed := err == nil || errors.Is(err, api.ErrOutcomeUnknown)
	if executed && !dryRun {
		sc.deletions.record(deletion, answer, err)
	}
	return answer, err
}

func deleteRange(ctx context.Context, pages pager, store keyDeleter, keyRange Range, dryRun bool) (answer api.DeleteAnswer, err error) {
	if len(keyRange.Prefix) == 0 && (len(keyRange.Start) == 0 || len(keyRange.End) == 0) {
		return answer, api.Errorf(api.CodeBadRequest, "the prefix is missing, and nothing was deleted: give a prefix, or both start and end")
	}
	first := keyRange.firstPage()
	if err := checkRights(keyRange.Permissions, api.RoleReadWrite, first); err != nil {
		return answer, err
	}
	client := route.Client{Database: first.KeyDatabase(), Permissions: keyRange.Permissions}
	answer.Matched, answer.Cursor, err = walkRange(ctx, pages, keyRange, func(items []api.ScanItem) (int64, error) {
		if dryRun {
			return int64(len(items)), nil
		}
		keys := make([][]byte, len(items))
		for i, item := range items {
			keys[i] = item.Key
		}
		deleted, err := store.DeleteKeys(ctx, client, keys)
		answer.Deleted += deleted
		if err != nil {
			return deleted, err // the next attempt finds the others again
		}
		return int64(len(items)), nil
	})
	if err != nil && (answer.Deleted > 0 || errors.Is(err, api.ErrOutcomeUnknown)) {
		incomplete := api.Errorf(api.CodeOutcomeUnknown, "the deletion is incomplete, repeat it to delete the rest: %v", err)
		return answer, incomplete.With(kvwire.DetailDeleted, strconv.FormatInt(answer.Deleted, 10))
	}
	return answer, err
}

// pageHandler returns how many keys of a page it has handled, even after an error.
type pageHandler func(items []api.ScanItem) (int64, error)

// walkRange passes the pages to handle, and sums the keys that it has handled. The pages grow, so that
// a short timeout is enough for the first.
func walkRange(ctx context.Context, pages pager, keyRange Range, handle pageHandler) (keys int64, cursor string, err error) {
	began := time.Now()
	limited := keyRange.Limit > 0
	next := keyRange.firstPage()
	for size := api.MaxScanItems; ; size = min(2*size, MaxSortedItems) {
		next.Limit = size
		if limited {
			next.Limit = min(size, keyRange.Limit-int(keys))
		}
		page, err := scanAs(ctx, keyRange.Permissions, pages, next)
		if err == nil {
			var handled int64
			handled, err = handle(page.Items)
			keys += handled
		}
		switch {
		case limited && keys > 0 && errors.Is(err, api.ErrUnavailable):
			return keys, next.Resume(), nil
		case err != nil:
			return keys, "", err
		case page.Cursor == "":
			return keys, "", nil
		case limited && (keys == int64(keyRange.Limit) || quarterPassed(ctx, began)):
			return keys, page.Cursor, nil
		case ctx.Err() != nil:
			return keys, "", api.Errorf(api.CodeUnavailable, "the time was not enough for all keys: allow more, or use %s and continue with the cursor", kvwire.QueryLimit)
		}
		next.Cursor = page.Cursor
	}
}

// quarterPassed reports whether a quarter of the time from began to the context's deadline has passed.
func quarterPassed(ctx context.Context, began time.Time) bool {
	deadline, ok := ctx.Deadline()
	return ok && 3*time.Since(began) > time.Until(deadline)
}
