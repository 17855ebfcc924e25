package replication

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Path is the HTTP path on which a node accepts replication connections.
const Path = "/internal/replication"

// frames is the same in all releases. The frames have a version.
var frames = httpkit.Upgrade{Name: "clusterkit-replication", Method: http.MethodPost, Path: Path}

const (
	headerCluster   = "Clusterkit-Cluster"
	headerFromNode  = "Clusterkit-From-Node"
	headerFromStore = "Clusterkit-From-Store"
	headerToNode    = "Clusterkit-To-Node"
	headerToStore   = "Clusterkit-To-Store"
)

// ErrRefused is wrapped by the error of a handshake that the peer has refused. The
// address belongs to another node, to a node with another disk, or to another
// cluster.
var ErrRefused = errors.New("replication: connection refused by the peer")

// Dial connects to an address, as [net.Dialer.DialContext] does.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// connect connects to addr and verifies that the node there is the peer to.
func connect(ctx context.Context, dial Dial, addr, cluster string, from, to Peer) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, httpkit.UpgradeTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	_, err = frames.Open(ctx, conn, addr, http.Header{
		headerCluster:   {cluster},
		headerFromNode:  {from.Node},
		headerFromStore: {from.Store},
		headerToNode:    {to.Node},
		headerToStore:   {to.Store},
	})
	if errors.As(err, new(*httpkit.UpgradeRefusal)) {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// accept checks a handshake and takes over its connection. If that succeeds, the
// caller answers with [welcome]. If accept returns an error, it has already sent
// the answer.
func accept(w http.ResponseWriter, r *http.Request, cluster string, self Peer) (net.Conn, *bufio.Reader, Peer, error) {
	from := Peer{r.Header.Get(headerFromNode), r.Header.Get(headerFromStore)}
	refuse := func(format string, args ...any) (net.Conn, *bufio.Reader, Peer, error) {
		err := fmt.Errorf(format, args...)
		http.Error(w, err.Error(), http.StatusForbidden)
		return nil, nil, from, err
	}
	sender := identity.PeerOf(r).Member // "" without TLS
	switch to := (Peer{r.Header.Get(headerToNode), r.Header.Get(headerToStore)}); {
	case !frames.Requested(r):
		return refuse("this endpoint speaks %s only", frames.Name)
	case r.Header.Get(headerCluster) != cluster:
		return refuse("this node is of cluster %s", cluster)
	case to != self:
		return refuse("this is node %q with store %s", self.Node, self.Store)
	case sender != "" && sender != from.Node:
		return refuse("node %q has connected in the name of %q", sender, from.Node)
	case from.Node == "" || from.Store == "" || from.Node == self.Node:
		return refuse("headers %s and %s must name another node", headerFromNode, headerFromStore)
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "the connection cannot be upgraded", http.StatusInternalServerError)
		return nil, nil, from, err
	}
	return conn, rw.Reader, from, nil
}

// welcome answers a handshake. The peer may then send frames.
func welcome(conn net.Conn) error { return frames.Confirm(conn, nil) }
