package handover

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

func TestDueTransfer(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := &m.Partitions[0]
	if _, due := DueTransfer(m, p, "n1", nil); due {
		t.Error("the wanted primary hands over")
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n2", "n1", "n3"}}}})
	p = &m.Partitions[0]
	want := state.TransferRequest{Partition: 0, Epoch: p.Epoch, From: "n1", To: "n2"}
	if req, due := DueTransfer(m, p, "n1", nil); !due || req != want {
		t.Errorf("due is %v, %+v; want %+v", due, req, want)
	}
	if _, due := DueTransfer(m, p, "n3", nil); due {
		t.Error("another than the primary hands over")
	}
	gone := statetest.Lose(m, t, "n2")
	if _, due := DueTransfer(gone, &gone.Partitions[0], "n1", nil); due {
		t.Error("handed over to a node that is away")
	}
	ended := EndedEpochs(nil).With(0, p.Epoch).With(0, p.Epoch-1)
	if next := *p; !ended.Has(p) || EndedEpochs(nil).Has(p) {
		t.Error("the epoch that was given up is not ended, or one that was not is")
	} else if next.Epoch++; ended.Has(&next) {
		t.Error("the next epoch is ended")
	}
}
