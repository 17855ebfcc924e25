package raftnode

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Call is a connection from a cluster that expects this node's ID on this port, but with another
// data directory.
type Call struct {
	// Cluster is the name of the calling cluster in its greetings.
	Cluster string
	// Path is that of a control call. It is "" for a request of Raft.
	Path string
	// Peer is the sender of a request of Raft, as "serverID@host:port".
	Peer string
}

// Callee receives the calls of other clusters. Its methods are called concurrently.
type Callee interface {
	// AwaitsCalls reports whether calls matter now. Otherwise their greetings are rejected.
	AwaitsCalls() bool
	// Called receives a call.
	Called(Call)
	// CalledWithOtherToken reports a connection from a node that does not share this node's token.
	// Nothing proves that the caller is a node, or which node it expects.
	CalledWithOtherToken()
}

// errTLS is returned for a TLS handshake in the place of a greeting.
var errTLS = errors.New("read greeting: the peer uses TLS")

// tlsHandshakeRecord is the first byte of a TLS connection.
const tlsHandshakeRecord = 22

// hasOtherToken reports whether the error of a greeting means that the peer has tried another token.
func hasOtherToken(conn net.Conn, err error) bool {
	secured, isTLS := conn.(interface{ ConnectionState() tls.ConnectionState })
	if !isTLS {
		return errors.Is(err, errTLS)
	}
	state := secured.ConnectionState()
	return !state.HandshakeComplete && state.ServerName == identity.MemberName
}

// isFromOtherCluster reports whether another cluster has sent the greeting to a node with this ID.
func (s *Streams) isFromOtherCluster(g greeting) bool {
	return g.cluster != "" && g.cluster != s.cluster() && NodeIDOf(g.target) == NodeIDOf(s.self)
}

// takeCall tells the callee what a greeting or its error means. It reports whether the connection
// was a [Call], and needs no further response.
func (s *Streams) takeCall(conn net.Conn, g greeting, err error) bool {
	if err != nil {
		if hasOtherToken(conn, err) {
			s.callee.CalledWithOtherToken()
		}
		return false
	}
	// A cluster that expects this very directory is the original of a fork or a recovery.
	if !s.isFromOtherCluster(g) || g.target == s.self {
		return false
	}
	if call, err := readCall(conn, g); err == nil {
		s.callee.Called(call)
	}
	return true
}

// readCall accepts a greeting in order to read the first request, which says more about the
// caller. The request gets no response, so the caller cannot take this node for the one that it expects.
func readCall(conn net.Conn, g greeting) (Call, error) {
	if _, err := conn.Write([]byte{0}); err != nil {
		return Call{}, err
	}
	r := bufio.NewReader(io.LimitReader(conn, MaxBody))
	if g.kind == StreamControl {
		request, err := http.ReadRequest(r)
		if err != nil {
			return Call{}, err
		}
		return Call{Cluster: g.cluster, Path: request.URL.Path}, nil
	}
	// A request of Raft is one byte for its type, and a structure that embeds the header.
	if _, err := r.Discard(1); err != nil {
		return Call{}, err
	}
	var header raft.RPCHeader
	if err := codec.NewDecoder(r, new(codec.MsgpackHandle)).Decode(&header); err != nil {
		return Call{}, err
	}
	return Call{Cluster: g.cluster, Peer: string(header.Addr)}, nil
}
