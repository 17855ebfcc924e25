package raftnode

import (
	"context"
	"errors"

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

// ProgramAt asks a peer, "serverID@host:port", which program it runs. It recognizes every release.
func ProgramAt(ctx context.Context, client *Client, peer string) Program {
	var latest int
	err := client.Call(ctx, peer, PathProtocol, struct{}{}, &latest)
	switch {
	case errors.Is(err, errUnconverted): // release 0.0.1
		return ProgramOlder
	case errors.Is(err, errNoSuchCall): // releases 0.1.0 and 0.2.0
		return ProgramOlder
	case err != nil:
		return ProgramUnknown
	case latest < protocol.Latest:
		return ProgramOlder
	default:
		return ProgramCurrent
	}
}
