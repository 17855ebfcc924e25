package clusterview

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// confirmed returns a report unchanged, unless it names another cluster at an address that DNS does
// not confirm. That cluster may merely have taken over the last known address of an endpoint, and
// the view must not follow it.
func (v *View) confirmed(ctx context.Context, r report) report {
	followed := v.Current().UUID
	isOther := r.uuid != "" && r.uuid != followed || identity.IsMismatch(r.err)
	if followed == "" || !isOther {
		return r
	}
	if err := v.connector.names.Confirm(ctx, r.addr, r.resolved); err != nil {
		v.connector.reports.CloseIdleConnections()
		return report{addr: r.addr, askedAt: r.askedAt, err: err}
	}
	return r
}

// prefetchMembers resolves the names of the members, which the client needs if its endpoints fail
// while DNS is down. The caller holds the lock.
func (v *View) prefetchMembers() { v.connector.names.Prefetch(v.knowledge.members...) }

// HasMoved reports whether the name in addr no longer leads to remote, the ip:port of a connection.
// It does not block.
func (v *View) HasMoved(addr, remote string) bool { return v.connector.names.HasMoved(addr, remote) }

// Unresolved returns an error if the name in addr has no known address, because DNS fails or is slow.
func (v *View) Unresolved(addr string) error { return v.connector.names.Unresolved(addr) }

func (v *View) isMember(addr string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Contains(v.knowledge.members, addr)
}
