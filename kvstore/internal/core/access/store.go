package access

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/node"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// Store executes the requests of sessions. It refuses those for which a session has no
// rights.
type Store struct{ *node.Router }

// Get implements httpapi.Store, like the following methods.
func (s Store) Get(ctx context.Context, req node.Request) (api.Result, error) {
	req.Rights = From(ctx)
	return s.Router.Get(ctx, req)
}

// MGet checks each key.
func (s Store) MGet(ctx context.Context, req node.Request, keys [][]byte) ([]api.Result, error) {
	req.Rights = From(ctx)
	return s.Router.MGet(ctx, req, keys)
}

// Execute checks each command.
func (s Store) Execute(ctx context.Context, req node.Request, b api.Batch) ([]api.Result, error) {
	req.Rights, b.ID = From(ctx), From(ctx).Scope(b.ID)
	return s.Router.Execute(ctx, req, b)
}

// Scan returns an error unless the user may read all keys with the prefix.
func (s Store) Scan(ctx context.Context, req scan.Query) (api.ScanAnswer, error) {
	prefix, err := req.KeyPrefix()
	if err == nil {
		err = From(ctx).CheckPrefix(api.RoleReadOnly, req.KeyDatabase(), prefix)
	}
	if err != nil {
		return api.ScanAnswer{}, err
	}
	return s.Router.Scan(ctx, req)
}

// Watch checks the prefix, like Scan.
func (s Store) Watch(ctx context.Context, req watch.Subscription, emit func(api.WatchEvent) error) error {
	session := From(ctx)
	if err := session.CheckPrefix(api.RoleReadOnly, req.Database, req.Prefix); err != nil {
		return err
	}
	return s.Router.Watch(ctx, req, func(e api.WatchEvent) error {
		if err := session.CheckPrefix(api.RoleReadOnly, req.Database, req.Prefix); err != nil { // the rights may have changed
			return err
		}
		return emit(e)
	})
}
