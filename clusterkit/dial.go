package clusterkit

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// An address does not identify a node: when a node is down, another node, another cluster or any
// other server can get its port. So each new connection first asks which node it has reached.
// A connection never changes its process, so the answer holds for all requests on it.

const (
	// identifyPath names the node and its cluster in all releases.
	identifyPath = "/health/detailed"
	// identifyHeader asks for a [nameplate] alone. Earlier releases send the whole answer.
	identifyHeader = "Clusterkit-Identify"
	// identifyTimeout limits the wait for the answer.
	identifyTimeout = 5 * time.Second
)

// nameplate says which node answers at an address.
type nameplate struct {
	Node struct {
		RaftID string `json:"raft_id"`
	} `json:"node"`
	// ClusterUUID is "" from an earlier release while it has no map.
	ClusterUUID string `json:"cluster_uuid"`
}

func (ck *ClusterKit) nameplate() nameplate {
	own := nameplate{ClusterUUID: ck.clusterUUID()}
	own.Node.RaftID = ck.serverID()
	return own
}

// DialContext connects to another node over [Options.Network], with TLS if there is a
// [Options.Token]. Applications use it for their own requests between nodes:
//
//	client := &http.Client{Transport: &http.Transport{DialContext: ck.DialContext}}
//
// The URLs begin with http:// in both cases.
//
// If the address is the [Node.IP] of another node, DialContext checks like [ClusterKit.DialNode]
// that this node answers. With ExternalHTTP, it also accepts a server that hides the routes of
// [ClusterKit.Handler], and so names no node.
func (ck *ClusterKit) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if address == ck.self.Load().IP || len(nodesAt(ck.Map(), address)) == 0 {
		return anyNode{ck}.DialContext(ctx, network, address)
	}
	return ck.dialNode(ctx, network, address, ck.opts.ExternalHTTP)
}

// DialNode is like [ClusterKit.DialContext], but connects only to the [Node.IP] of a node in the
// map. It returns an error if anything else answers there: another node, another cluster, or a
// server that is no node. The check costs one request on each new connection, for which the
// other node must serve GET /health/detailed of [ClusterKit.Handler].
func (ck *ClusterKit) DialNode(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialNode(ctx, network, address, false)
}

// dialNode connects to the node that has the address in the map. acceptNameless also accepts a
// server that names no node.
func (ck *ClusterKit) dialNode(ctx context.Context, network, address string, acceptNameless bool) (net.Conn, error) {
	m := ck.Map()
	expected := nodesAt(m, address)
	if len(expected) == 0 {
		return nil, fmt.Errorf("no node of this cluster has the address %s", address)
	}
	if len(expected) > 1 && expected[0].Alive && !acceptNameless {
		return nil, fmt.Errorf("both %s and %s have the address %s, until the session of one expires", expected[0].ID, expected[1].ID, address)
	}
	ck.callsHTTP.Store(true)
	conn, err := anyNode{ck}.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	check := func(conn net.Conn) (reusable bool, err error) {
		found, reusable, err := identify(ctx, conn, address)
		if err == nil && (found.Node.RaftID != "" || !acceptNameless) {
			err = found.check(m.ClusterUUID, expected)
		}
		if err != nil {
			return false, fmt.Errorf("%s at %s: %w", expected[0].ID, address, err)
		}
		return reusable, nil
	}
	reusable, err := check(conn)
	if reusable {
		return conn, nil
	}
	_ = conn.Close()
	if err != nil {
		return nil, err
	}

	// A node that stops closes each connection after one request, so the next one stays unchecked.
	// It is the node's if the node still has the port afterwards.
	conn, err = anyNode{ck}.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	probe, err := anyNode{ck}.DialContext(ctx, network, address)
	if err == nil {
		_, err = check(probe)
		_ = probe.Close()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// nodesAt returns the nodes with this HTTP address. A node that is up hides those that are down,
// because it has taken their port. The map may be nil.
func nodesAt(m *Map, address string) []Node {
	if m == nil {
		return nil
	}
	var up, down []Node
	for _, n := range m.Nodes {
		switch {
		case n.IP != address:
		case n.Alive:
			up = append(up, n)
		default:
			down = append(down, n)
		}
	}
	if len(up) > 0 {
		return up
	}
	return down
}

// check returns an error unless the nameplate is that of one of the expected nodes.
func (p nameplate) check(cluster string, expected []Node) error {
	switch {
	case p.Node.RaftID == "":
		return errors.New("the server that answers there is not a node of this cluster")
	case p.ClusterUUID != "" && p.ClusterUUID != cluster:
		return fmt.Errorf("a node of another cluster answers there, %.40q", p.ClusterUUID)
	case !slices.ContainsFunc(expected, func(n Node) bool { return n.RaftID == p.Node.RaftID }):
		return fmt.Errorf("another node or data directory answers there, %.128q", p.Node.RaftID)
	default:
		return nil
	}
}

// identify asks which node is at the other end of a new connection. The nameplate is empty if
// the answer names none. reusable is false if the connection can take no further request.
func identify(ctx context.Context, conn net.Conn, address string) (found nameplate, reusable bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	keepOpen := context.AfterFunc(ctx, func() { _ = conn.Close() })
	found, reusable, err = askNameplate(conn, address)
	if !keepOpen() {
		return nameplate{}, false, fmt.Errorf("no answer: %w", ctx.Err())
	}
	return found, reusable, err
}

// askNameplate takes no context, because the caller's may have an httptrace.ClientTrace. That
// would take this request for the caller's own, and report it as sent.
func askNameplate(conn net.Conn, address string) (found nameplate, reusable bool, err error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+identifyPath, http.NoBody)
	if err != nil {
		return nameplate{}, false, err
	}
	req.Header.Set(identifyHeader, "1")
	if err := req.Write(conn); err != nil {
		return nameplate{}, false, err
	}
	answer := bufio.NewReader(io.LimitReader(conn, raftnode.MaxBody))
	resp, err := http.ReadResponse(answer, req)
	if err != nil {
		return nameplate{}, false, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nameplate{}, false, err
	}
	if resp.StatusCode != http.StatusOK || json.Unmarshal(body, &found) != nil {
		found = nameplate{}
	}
	return found, !resp.Close && answer.Buffered() == 0, nil
}
