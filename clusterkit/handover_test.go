package clusterkit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state/statetest"
)

func TestDueTransfer(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := &m.Partitions[0]
	if _, due := dueTransfer(m, p, "n1"); due {
		t.Error("the wanted primary hands over")
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n2", "n1", "n3"}}}})
	p = &m.Partitions[0]
	want := TransferRequest{Partition: 0, Epoch: p.Epoch, From: "n1", To: "n2"}
	if req, due := dueTransfer(m, p, "n1"); !due || req != want {
		t.Errorf("due is %v, %+v; want %+v", due, req, want)
	}
	if _, due := dueTransfer(m, p, "n3"); due {
		t.Error("another than the primary hands over")
	}
	gone := statetest.Lose(m, t, "n2")
	if _, due := dueTransfer(gone, &gone.Partitions[0], "n1"); due {
		t.Error("handed over to a node that is away")
	}
	ended := endedEpochs(nil).with(0, p.Epoch).with(0, p.Epoch-1)
	if next := *p; !ended.has(p) || endedEpochs(nil).has(p) {
		t.Error("the epoch that was given up is not ended, or one that was not is")
	} else if next.Epoch++; ended.has(&next) {
		t.Error("the next epoch is ended")
	}
}

// TestTransferEndsTheRoleFirst requests a transfer that must fail. The node
// gives up its role before it sends the request.
func TestTransferEndsTheRoleFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		o.ManagedReplication = true
		ck := startReady(t, o)
		if err := ck.addressBook.Raft.Load().Shutdown().Error(); err != nil {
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
			if err := ck.Transfer(ctx, req); err == nil || errors.Is(err, ErrStale) {
				t.Errorf("transfer without Raft: %v", err)
			}
		}
		if !ck.handover.handedOver(p) || ck.IsPrimary(p) {
			t.Error("the node is the primary although it has handed over")
		}
		if ck.handover.handedOver(other) {
			t.Error("a request for another epoch ended this one")
		}
	})
}
