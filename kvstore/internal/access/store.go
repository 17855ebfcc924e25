package access

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/node"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/watch"
)

// Store executes the requests of sessions. It refuses those for which a session has no
// rights.
type Store struct{ *node.Router }

// Get implements httpapi.Store, like the following methods.
func (s Store) Get(ctx context.Context, req node.Request) (node.Value, error) {
	if err := From(ctx).CheckKey(api.RoleReadOnly, req.Key); err != nil {
		return node.Value{}, err
	}
	return s.Router.Get(ctx, req)
}

// MGet checks each key.
func (s Store) MGet(ctx context.Context, req node.Request, keys [][]byte) ([]api.Result, error) {
	for _, key := range keys {
		if err := From(ctx).CheckKey(api.RoleReadOnly, key); err != nil {
			return nil, err
		}
	}
	return s.Router.MGet(ctx, req, keys)
}

// Execute checks each command.
func (s Store) Execute(ctx context.Context, req node.Request, b api.Batch) ([]api.Result, error) {
	for i := range b.Commands {
		role := api.RoleReadWrite
		if b.Commands[i].Op == api.OpGet {
			role = api.RoleReadOnly
		}
		if err := From(ctx).CheckKey(role, b.Commands[i].Key); err != nil {
			return nil, err
		}
	}
	if session := From(ctx); session != nil && b.ID != nil {
		// The answers that are remembered under the IDs of one user are not for others.
		b.ID = &api.RequestID{Client: digest(session.User().Name + "\x00" + b.ID.Client), Seq: b.ID.Seq}
	}
	return s.Router.Execute(ctx, req, b)
}

// Scan returns an error unless the user may read all keys with the prefix.
func (s Store) Scan(ctx context.Context, req scan.Request) (api.ScanAnswer, error) {
	prefix, err := req.KeyPrefix()
	if err == nil {
		err = From(ctx).CheckKey(api.RoleReadOnly, prefix)
	}
	if err != nil {
		return api.ScanAnswer{}, err
	}
	return s.Router.Scan(ctx, req)
}

// Watch checks the prefix, like Scan.
func (s Store) Watch(ctx context.Context, req watch.Request, emit func(api.WatchEvent) error) error {
	session := From(ctx)
	if err := session.CheckKey(api.RoleReadOnly, req.Prefix); err != nil {
		return err
	}
	return s.Router.Watch(ctx, req, func(e api.WatchEvent) error {
		if err := session.CheckKey(api.RoleReadOnly, req.Prefix); err != nil { // the rights may have changed
			return err
		}
		return emit(e)
	})
}
