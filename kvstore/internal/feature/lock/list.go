package lock

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// parallelReads is the number of locks that one request for a list reads at a time.
const parallelReads = 16

// list serves [kvwire.PathLockList].
func (h handlers) list(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	limit, err := rest.Limit(query, kvwire.DefaultListedLocks, kvwire.MaxListedLocks)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	page, err := h.locks.list(r.Context(), query.Get(kvwire.QueryPrefix), query.Get(kvwire.QueryCursor), limit)
	rest.Respond(w, page, err)
}

// list returns a page of the held locks whose names begin with a prefix, as the user of the context may see them.
func (l *Locks) list(ctx context.Context, prefix, cursor string, limit int) (api.LockPage, error) {
	session := access.From(ctx)
	if err := session.CheckLock(api.RoleReadOnly, prefix); err != nil {
		return api.LockPage{}, err
	}
	// The scan rejects a cursor that leaves the prefix, but follows one into another database.
	query := scan.Query{Prefix: key(prefix), Partition: -1, Cursor: cursor, Limit: limit, Sorted: true, KeysOnly: true}
	if query.KeyDatabase() != 0 {
		return api.LockPage{}, api.Errorf(api.CodeBadRequest, "cursor: it does not belong to a list of locks")
	}
	keys, err := l.scans.Scan(ctx, query)
	if err != nil {
		return api.LockPage{}, err
	}

	locks := make([]api.ListedLock, len(keys.Items))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(parallelReads)
	for i, item := range keys.Items {
		name, _ := command.LockName(item.Key)
		reads.Go(func() error {
			lock, err := l.Get(ctx, string(name))
			if errors.Is(err, api.ErrNotFound) || errors.Is(err, api.ErrConflict) {
				return nil // the lock was released meanwhile, or the key has other data
			}
			hideHolder(&lock, session.User())
			locks[i] = api.ListedLock{Name: lock.Name, Holder: lock.Holder, Age: lock.Age, TTL: lock.TTL, Waiters: lock.Waiters}
			_, locks[i].NameBase64 = api.Text(name)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return api.LockPage{}, err
	}
	isFree := func(lock api.ListedLock) bool { return lock.Name == "" }
	return api.LockPage{Locks: slices.DeleteFunc(locks, isFree), Cursor: keys.Cursor}, nil
}
