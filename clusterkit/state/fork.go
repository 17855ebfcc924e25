package state

import (
	"encoding/json"
	"io"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Fork turns the history of a cluster into that of another one. No command depends on what
// it changes. So forked entries lead to the same map as a forked snapshot.
type Fork struct {
	ClusterUUID string
	// Address returns the replacement of a node's host:port.
	Address func(string) string
}

// Entry returns the replacement of an encoded command.
func (f Fork) Entry(data []byte) ([]byte, error) {
	c, err := Decode(data)
	switch c := c.(type) {
	case Bootstrap:
		c.ClusterUUID = f.ClusterUUID
		return Encode(c)
	case Register:
		f.replaceAddresses(&c.Node)
		return Encode(c)
	default:
		return data, err
	}
}

// Snapshot returns the replacement of a snapshot.
func (f Fork) Snapshot(r io.Reader) ([]byte, error) {
	s, err := decodeSnapshot(r)
	if err != nil {
		return nil, err
	}
	s.Map.ClusterUUID = f.ClusterUUID
	for i := range s.Map.Nodes {
		f.replaceAddresses(&s.Map.Nodes[i])
	}
	return json.Marshal(s)
}

func (f Fork) replaceAddresses(n *topology.Node) {
	n.IP, n.RaftAddr, n.Services = f.Address(n.IP), f.Address(n.RaftAddr), nil
}
