package membership

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
)

// claim returns the claim of this process.
func (ms *Membership) claim() joining.Claim {
	return joining.Claim{Server: ms.ServerID(), Process: ms.Process}
}

// checkClaim returns an error that matches fault.ErrNodeIDInUse while another process holds
// the session. A node that has not registered cannot judge, because its map may be old.
func (ms *Membership) checkClaim(ctx context.Context, c joining.Claim) error {
	if !ms.Registered() {
		return nil
	}
	if holder := c.Holder(ms.Map()); holder != nil {
		return joining.CheckHolder(ctx, ms.Ports.Client, holder, ms.HoldsLease())
	}
	return nil
}
