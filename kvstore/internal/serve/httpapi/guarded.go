package httpapi

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// Guarded executes the requests of sessions. It refuses those for which a session has no
// rights.
type Guarded struct {
	*route.Router
	Scanner *scan.Scanner
	Watcher *watch.Watcher
}

// Get implements httpapi.Store, like the following methods.
func (s Guarded) Get(ctx context.Context, req route.Client, key []byte) (api.Result, error) {
	req.Rights = access.From(ctx)
	return s.Router.Get(ctx, req, key)
}

// MGet checks each key.
func (s Guarded) MGet(ctx context.Context, req route.Client, keys [][]byte) ([]api.Result, error) {
	req.Rights = access.From(ctx)
	return s.Router.MGet(ctx, req, keys)
}

// Execute checks each command.
func (s Guarded) Execute(ctx context.Context, req route.Client, b api.Batch) ([]api.Result, error) {
	req.Rights, b.ID = access.From(ctx), access.From(ctx).Scope(b.ID)
	return s.Router.Execute(ctx, req, b)
}

// Scan returns an error unless the user may read all keys with the prefix.
func (s Guarded) Scan(ctx context.Context, req scan.Query) (api.ScanAnswer, error) {
	prefix, err := req.KeyPrefix()
	if err == nil {
		err = access.From(ctx).CheckPrefix(api.RoleReadOnly, req.KeyDatabase(), prefix)
	}
	if err != nil {
		return api.ScanAnswer{}, err
	}
	return s.Scanner.Scan(ctx, req)
}

// Watch checks the prefix, like Scan.
func (s Guarded) Watch(ctx context.Context, req watch.Subscription, emit func(api.WatchEvent) error) error {
	session := access.From(ctx)
	if err := session.CheckPrefix(api.RoleReadOnly, req.Database, req.Prefix); err != nil {
		return err
	}
	return s.Watcher.Watch(ctx, req, func(e api.WatchEvent) error {
		if err := session.CheckPrefix(api.RoleReadOnly, req.Database, req.Prefix); err != nil { // the rights may have changed
			return err
		}
		return emit(e)
	})
}
