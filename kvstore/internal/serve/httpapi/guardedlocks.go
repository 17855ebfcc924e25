package httpapi

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
)

// GuardedLocks serves the locks of sessions. It refuses those for which a session has no rights.
type GuardedLocks struct{ All *lock.Locks }

// Get implements httpapi.Locks, like the following methods.
func (l GuardedLocks) Get(ctx context.Context, name string) (api.Lock, error) {
	if err := access.From(ctx).CheckLock(api.RoleReadOnly, name); err != nil {
		return api.Lock{}, err
	}
	return l.All.Get(ctx, name)
}

// Acquire checks the rights before the client joins the queue.
func (l GuardedLocks) Acquire(ctx context.Context, req lock.Claim) (api.Lock, error) {
	if err := access.From(ctx).CheckLock(api.RoleReadWrite, req.Name); err != nil {
		return api.Lock{}, err
	}
	req.ID = access.From(ctx).Scope(req.ID)
	return l.All.Acquire(ctx, req)
}

// Withdraw needs the same rights as Acquire.
func (l GuardedLocks) Withdraw(ctx context.Context, name string, ticket lock.Ticket, id *api.RequestID) error {
	if err := access.From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Withdraw(name, ticket, access.From(ctx).Scope(id))
}

// Renew needs the same rights as Acquire.
func (l GuardedLocks) Renew(ctx context.Context, name string, token uint64, ttl int64, id *api.RequestID) error {
	if err := access.From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Renew(ctx, name, token, ttl, access.From(ctx).Scope(id))
}

// Release needs the same rights as Acquire.
func (l GuardedLocks) Release(ctx context.Context, name string, token uint64, id *api.RequestID) error {
	if err := access.From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Release(ctx, name, token, access.From(ctx).Scope(id))
}
