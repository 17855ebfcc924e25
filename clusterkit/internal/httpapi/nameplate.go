package httpapi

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
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const (
	// identifyPath names the node and its cluster.
	identifyPath = "/health/detailed"
	// identifyHeader asks for a [Nameplate] alone.
	identifyHeader = "Clusterkit-Identify"
	// identifyTimeout limits the wait for the answer.
	identifyTimeout = 5 * time.Second
)

// Nameplate says which node answers at an address.
type Nameplate struct {
	Node struct {
		RaftID string `json:"raft_id"`
	} `json:"node"`
	// ClusterUUID is "" until the node has joined a cluster.
	ClusterUUID string `json:"cluster_uuid"`
}

// Check returns an error unless the nameplate is that of one of the expected nodes.
func (p Nameplate) Check(cluster string, expected []topology.Node) error {
	switch {
	case p.Node.RaftID == "":
		return errors.New("the server that answers there is not a node of this cluster")
	case p.ClusterUUID != "" && p.ClusterUUID != cluster:
		return fmt.Errorf("a node of another cluster answers there, %.40q", p.ClusterUUID)
	case !slices.ContainsFunc(expected, func(n topology.Node) bool { return n.RaftID == p.Node.RaftID }):
		return fmt.Errorf("another node or data directory answers there, %.128q", p.Node.RaftID)
	default:
		return nil
	}
}

// Identify asks which node is at the other end of a new connection. The nameplate is empty if
// the answer names none. reusable is false if the connection can take no further request.
func Identify(ctx context.Context, conn net.Conn, address string) (found Nameplate, reusable bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	keepOpen := context.AfterFunc(ctx, func() { _ = conn.Close() })
	found, reusable, err = askNameplate(conn, address)
	if !keepOpen() {
		return Nameplate{}, false, fmt.Errorf("no answer: %w", ctx.Err())
	}
	return found, reusable, err
}

// askNameplate takes no context, because the caller's may have an httptrace.ClientTrace. That
// would take this request for the caller's own, and report it as sent.
func askNameplate(conn net.Conn, address string) (found Nameplate, reusable bool, err error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+identifyPath, http.NoBody)
	if err != nil {
		return Nameplate{}, false, err
	}
	req.Header.Set(identifyHeader, "1")
	if err := req.Write(conn); err != nil {
		return Nameplate{}, false, err
	}
	answer := bufio.NewReader(io.LimitReader(conn, raftnode.MaxBody))
	resp, err := http.ReadResponse(answer, req)
	if err != nil {
		return Nameplate{}, false, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return Nameplate{}, false, err
	}
	if resp.StatusCode != http.StatusOK || json.Unmarshal(body, &found) != nil {
		found = Nameplate{}
	}
	return found, !resp.Close && answer.Buffered() == 0, nil
}
