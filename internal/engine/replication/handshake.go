package replication

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
)

// Path is the HTTP path on which a node accepts replication connections.
const Path = "/internal/replication"

const (
	// upgrade is the same in all releases. The frames have a version.
	upgrade = "clusterkit-replication"

	headerCluster   = "Clusterkit-Cluster"
	headerFromNode  = "Clusterkit-From-Node"
	headerFromStore = "Clusterkit-From-Store"
	headerToNode    = "Clusterkit-To-Node"
	headerToStore   = "Clusterkit-To-Store"

	handshakeTimeout = 3 * time.Second
	// maxAnswerBytes limits the answer to a handshake.
	maxAnswerBytes = 16 << 10
)

// ErrRefused is wrapped by the error of a handshake that the peer has refused. The
// address belongs to another node, to a node with another disk, or to another
// cluster.
var ErrRefused = errors.New("replication: connection refused by the peer")

// Dial connects to an address, as [net.Dialer.DialContext] does.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// connect connects to addr and verifies that the node there is the peer to.
func connect(ctx context.Context, dial Dial, addr, cluster string, from, to Peer) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	if err := greet(ctx, conn, addr, cluster, from, to); err != nil {
		stop()
		return nil, errors.Join(err, conn.Close())
	}
	if !stop() {
		return nil, ctx.Err()
	}
	return conn, nil
}

func greet(ctx context.Context, conn net.Conn, addr, cluster string, from, to Peer) error {
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+Path, http.NoBody)
	if err != nil {
		return err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", upgrade)
	req.Header.Set(headerCluster, cluster)
	req.Header.Set(headerFromNode, from.Node)
	req.Header.Set(headerFromStore, from.Store)
	req.Header.Set(headerToNode, to.Node)
	req.Header.Set(headerToStore, to.Store)
	if err := req.Write(conn); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxAnswerBytes)), req)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, 512))
		return errors.Join(fmt.Errorf("%w: %s: %s", ErrRefused, resp.Status, bytes.TrimSpace(why)), resp.Body.Close())
	}
	return conn.SetDeadline(time.Time{})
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
	case r.Header.Get("Upgrade") != upgrade:
		return refuse("this endpoint speaks %s only", upgrade)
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
func welcome(conn net.Conn) error {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", upgrade); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}
