package access

import (
	"cmp"
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
)

// Locks serves the locks of sessions. It refuses those for which a session has no rights.
type Locks struct{ All *lock.Locks }

// CheckLock is like [Session.CheckKey], for a lock. Locks are in database 0.
func (s *Session) CheckLock(role api.Role, name string) error {
	return cmp.Or(command.AllowLock(s, role, name), s.CheckDatabase(0))
}

// Get implements httpapi.Locks, like the following methods.
func (l Locks) Get(ctx context.Context, name string) (api.Lock, error) {
	if err := From(ctx).CheckLock(api.RoleReadOnly, name); err != nil {
		return api.Lock{}, err
	}
	return l.All.Get(ctx, name)
}

// Acquire checks the rights before the client joins the queue.
func (l Locks) Acquire(ctx context.Context, req lock.Claim) (api.Lock, error) {
	if err := From(ctx).CheckLock(api.RoleReadWrite, req.Name); err != nil {
		return api.Lock{}, err
	}
	req.ID = From(ctx).Scope(req.ID)
	return l.All.Acquire(ctx, req)
}

// Withdraw needs the same rights as Acquire.
func (l Locks) Withdraw(ctx context.Context, name string, ticket lock.Ticket, id *api.RequestID) error {
	if err := From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Withdraw(name, ticket, From(ctx).Scope(id))
}

// Renew needs the same rights as Acquire.
func (l Locks) Renew(ctx context.Context, name string, token uint64, ttl int64, id *api.RequestID) error {
	if err := From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Renew(ctx, name, token, ttl, From(ctx).Scope(id))
}

// Release needs the same rights as Acquire.
func (l Locks) Release(ctx context.Context, name string, token uint64, id *api.RequestID) error {
	if err := From(ctx).CheckLock(api.RoleReadWrite, name); err != nil {
		return err
	}
	return l.All.Release(ctx, name, token, From(ctx).Scope(id))
}
