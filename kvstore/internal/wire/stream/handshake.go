package stream

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// Path is where a GET request with the header "Upgrade: [Protocol]" becomes a stream.
	Path = "/v1/stream"
	// Protocol names the encoding of frames and messages.
	Protocol = "clusterkit-stream/1"
	// HeaderOffer asks in any request whether the node has streams. The response then has it too.
	HeaderOffer = "Clusterkit-Stream"

	headerNode    = "Clusterkit-Node"
	headerCluster = "Clusterkit-Cluster"

	handshakeTimeout  = 3 * time.Second
	maxHandshakeBytes = 16 << 10
)

// Identity names the node at the end of a stream.
type Identity struct{ Cluster, Node string }

// Routes tell a client which node is the primary of a key.
type Routes struct {
	Version uint64 `json:"version"`
	Cluster string `json:"cluster"`
	Hash    string `json:"hash"`
	Nodes   []Node `json:"nodes"`
	// Primaries has an index in Nodes for each partition, or -1.
	Primaries []int `json:"primaries"`
}

// Node is a member of the cluster, with its HTTP address.
type Node struct {
	ID    string `json:"id"`
	Addr  string `json:"addr"`
	Alive bool   `json:"alive"`
}

// upgrade asks the node to turn a new connection into a stream. The node sends nothing after its
// response until it gets a frame.
func upgrade(ctx context.Context, conn net.Conn, addr string, header http.Header) (Identity, error) {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+Path, http.NoBody)
	if err != nil {
		return Identity{}, err
	}
	req.Header = header.Clone()
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", Protocol)
	if err := req.Write(conn); err != nil {
		return Identity{}, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHandshakeBytes)), req)
	if err != nil {
		return Identity{}, errors.Join(ctx.Err(), err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusSwitchingProtocols || resp.Header.Get("Upgrade") != Protocol {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, 512))
		return Identity{}, fmt.Errorf("%s opens no stream: %s %s", addr, resp.Status, why)
	}
	if !stop() {
		return Identity{}, ctx.Err()
	}
	return Identity{resp.Header.Get(headerCluster), resp.Header.Get(headerNode)}, nil
}

// Accept takes over the connection of a request for [Path], and answers it.
func Accept(w http.ResponseWriter, self Identity) (net.Conn, error) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout)) // if it fails, so does the write
	if _, err := fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n%s: %s\r\n\r\n",
		Protocol, headerCluster, self.Cluster, headerNode, self.Node); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
