package state

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// SkipToProtocol raises the protocol version of a cluster that is too old for the programs of
// its nodes. Unlike [RaiseProtocol], it needs no sessions, because these programs get none
// before it. An older program stops at this command, whether it can decode it or not.
type SkipToProtocol struct {
	Protocol int `json:"protocol"`
}

func (SkipToProtocol) kind() commandKind { return kindSkipToProtocol }

func (c SkipToProtocol) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	switch {
	case m == nil:
		return m, refuse(fault.CodeNoCluster, "")
	case c.Protocol <= m.Protocol:
		return m, Result{}
	}
	e := newEdit(m)
	e.setProtocol(c.Protocol)
	return e.result(), Result{}
}
