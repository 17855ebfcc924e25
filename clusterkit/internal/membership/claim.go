package membership

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
)

// claim returns the claim of this process.
func (ms *Membership) claim() admission.Claim {
	return admission.Claim{Server: ms.ServerID(), Process: ms.Process}
}

// checkClaim returns an error that matches fault.ErrNodeIDInUse while another process holds
// the session. A node that has not registered cannot judge, because its map may be old.
func (ms *Membership) checkClaim(ctx context.Context, c admission.Claim) error {
	if !ms.Registered() {
		return nil
	}
	if holder := c.Holder(ms.Map()); holder != nil {
		return admission.CheckHolder(ctx, ms.Ports.Client, holder, ms.HoldsLease())
	}
	return nil
}
