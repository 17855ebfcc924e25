package data

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/data/replica"
)

// SealFunc is the argument of clusterkit.DB.Seal.
type SealFunc = func(ctx context.Context, next string) (previous string, err error)

// UseSeal sets the function with which the start seals the storage of a DB.
func (d *Data) UseSeal(swap SealFunc) { d.swapSeal = swap }

// sealStorage puts the seal of this process on the storage, and returns the previous one. Without an
// intact one it returns "", and the replicas are compared in full.
func (d *Data) sealStorage() (previous string) {
	if d.swapSeal == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(d.Life.Starting(), replica.StallTime)
	defer cancel()
	previous, err := replica.Detached(ctx, d.host.Load(), func() (string, error) { return d.swapSeal(ctx, d.Process) })
	if err == nil {
		return previous
	}
	if !errors.Is(err, context.Canceled) {
		d.Log.Warn("cannot seal the storage, so its replicas are compared in full", "error", err)
	}
	return ""
}
