package data

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// SealFunc is clusterkit.Storage.Seal.
type SealFunc = func(ctx context.Context, next string) (previous string, err error)

// UseSeal sets the function that seals the storage of a DB. It may be nil.
func (d *Data) UseSeal(swap SealFunc) { d.swapSeal = swap }

// sealStorage puts the first seal of this process on the storage, and adds the previous one to self.
func (d *Data) sealStorage(self *ledger.Process) {
	self.Seal = ledger.FirstSeal(self.Store, self.Start, d.Process)
	if d.swapSeal == nil {
		return
	}
	previous, err := d.swapSealInTime(d.Life.Starting(), self.Seal)
	if err == nil {
		self.FoundSeal = previous
		self.IsSealed = true
	} else if !errors.Is(err, context.Canceled) {
		d.Log.Warn("cannot seal the storage, so its replicas are compared in full", "error", err)
	}
}

// keepSealed renews the seal until the node stops. The last renewal happens during the stop.
func (d *Data) keepSealed(l *ledger.Ledger, first string) {
	if d.swapSeal == nil {
		return
	}
	running := d.Life.Running()
	l.KeepSealed(running, first, func(next string) (string, error) {
		return d.swapSealInTime(context.WithoutCancel(running), next)
	})
}

func (d *Data) swapSealInTime(ctx context.Context, next string) (previous string, err error) {
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()
	return follower.Detached(ctx, d.host.Load(), func() (string, error) { return d.swapSeal(ctx, next) })
}
