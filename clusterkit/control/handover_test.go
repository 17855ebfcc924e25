package control

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// TestTransferEndsTheRoleFirst requests a transfer that must fail. The node
// gives up its role before it sends the request.
func TestTransferEndsTheRoleFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		o.ManagedReplication = true
		ck := startReady(t, o)
		if err := ck.node.AddressBook.Raft.Load().Shutdown().Error(); err != nil {
			t.Fatal(err)
		}
		m := ck.Map()
		p, other := &m.Partitions[0], &m.Partitions[1]
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for _, req := range []TransferRequest{
			{Partition: 0, Epoch: p.Epoch, From: "node-1", To: "node-2"},
			{Partition: 1, Epoch: other.Epoch + 1, From: "node-1", To: "node-2"},
		} {
			if err := ck.Transfer(ctx, req); err == nil || errors.Is(err, fault.ErrStale) {
				t.Errorf("transfer without Raft: %v", err)
			}
		}
		if !ck.handover.HandedOver(p) || ck.IsPrimary(p) {
			t.Error("the node is the primary although it has handed over")
		}
		if ck.handover.HandedOver(other) {
			t.Error("a request for another epoch ended this one")
		}
	})
}
