package binaryconn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

const (
	// Path is where a GET request with the header "Upgrade: [Protocol]" becomes a binary connection.
	Path = "/v1/stream"
	// Protocol names the encoding of frames and messages.
	Protocol = "clusterkit-stream/1"
	// HeaderOffer asks in any request whether the node accepts binary connections. If it does, the
	// response has the header too.
	HeaderOffer = "Clusterkit-Stream"

	headerNode    = "Clusterkit-Node"
	headerCluster = "Clusterkit-Cluster"

	handshakeTimeout = httpkit.UpgradeTimeout
)

var binaryProtocol = httpkit.Upgrade{Name: Protocol, Method: http.MethodGet, Path: Path}

// Identity names the node at the end of a binary connection.
type Identity struct{ Cluster, Node string }

// Routes tell a client which node is the primary of a key, and which others answer its reads.
type Routes struct {
	Version uint64 `json:"version"`
	Cluster string `json:"cluster"`
	Hash    string `json:"hash"`
	Nodes   []Node `json:"nodes"`
	// Primaries has an index in Nodes for each partition, or -1.
	Primaries []int `json:"primaries"`
	// Followers has, for each partition, the indexes of the other nodes that answer reads by themselves.
	Followers [][]int `json:"followers,omitempty"`
}

// isValid reports whether a client can use all indexes.
func (r *Routes) isValid() bool {
	if len(r.Primaries) == 0 || slices.Max(r.Primaries) >= len(r.Nodes) {
		return false
	}
	isUnknown := func(node int) bool { return node < 0 || node >= len(r.Nodes) }
	hasUnknown := func(nodes []int) bool { return slices.ContainsFunc(nodes, isUnknown) }
	return len(r.Followers) == 0 || len(r.Followers) == len(r.Primaries) && !slices.ContainsFunc(r.Followers, hasUnknown)
}

// Node is a member of the cluster, with its HTTP address.
type Node struct {
	ID    string `json:"id"`
	Addr  string `json:"addr"`
	Alive bool   `json:"alive"`
	Zone  string `json:"zone,omitempty"`
}

// handshake asks the node to switch a new connection to the binary protocol. The node sends
// nothing after its response until it gets a frame.
func handshake(ctx context.Context, conn net.Conn, addr string, header http.Header) (Identity, error) {
	answer, err := binaryProtocol.Open(ctx, conn, addr, header)
	if refusal, ok := errors.AsType[*httpkit.UpgradeRefusal](err); ok {
		return Identity{}, fmt.Errorf("%s opens no binary connection: %s %s", addr, refusal.Status, refusal.Reason)
	}
	if err != nil {
		return Identity{}, err
	}
	return Identity{Cluster: answer.Get(headerCluster), Node: answer.Get(headerNode)}, nil
}

// Accept takes over the connection of a request for [Path], and answers it.
func Accept(w http.ResponseWriter, self Identity) (net.Conn, error) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	if err := binaryProtocol.Confirm(conn, http.Header{headerCluster: {self.Cluster}, headerNode: {self.Node}}); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
