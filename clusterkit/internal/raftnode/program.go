package raftnode

import (
	"context"
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Program is what a Raft server runs, compared with this node.
type Program int

// The results of [ProgramAt].
const (
	ProgramUnknown Program = iota // the server does not respond
	ProgramOlder
	ProgramCurrent // it knows this node's latest protocol version
)

// ProtocolCall returns the latest protocol version that a node knows.
var ProtocolCall = NewControlCall[peer.None, int]("/protocol")

// ProgramAt asks "serverID@host:port" which program it runs. It recognizes every release.
func ProgramAt(ctx context.Context, client *Client, to string) Program {
	latest, err := ProtocolCall.Call(ctx, client, to, peer.None{})
	switch {
	case errors.Is(err, errUnconverted): // release 0.0.1
		return ProgramOlder
	case peer.StatusOf(err) == http.StatusNotFound: // releases 0.1.0 and 0.2.0
		return ProgramOlder
	case err != nil:
		return ProgramUnknown
	case latest < protocol.Latest:
		return ProgramOlder
	default:
		return ProgramCurrent
	}
}
