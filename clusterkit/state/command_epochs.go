package state

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// RaiseEpochs begins the epoch Min in every partition whose epoch is lower. The primaries stay,
// so no lease has to end first.
type RaiseEpochs struct {
	Min uint64 `json:"min"`
}

func (RaiseEpochs) kind() commandKind { return kindRaiseEpochs }

func (c RaiseEpochs) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if c.Min > topology.MaxRaisedEpoch {
		return m, refuse(fault.CodeBadRequest, "min_epoch %d is out of range: use at most %d", c.Min, topology.MaxRaisedEpoch)
	}
	e := newEdit(m)
	for i := range m.Partitions {
		if m.Partitions[i].Epoch >= c.Min {
			continue
		}
		p := e.partition(i)
		if p.Epoch = c.Min; IsAssigned(p) {
			touch(p, fmt.Sprintf("the epoch was raised to %d", c.Min))
		}
	}
	return e.result(), Result{}
}
