// Package raftnode has what a node needs for Raft: the addresses of the nodes, the connections between
// them, the log on the disk, and the restrictions on votes and heartbeats. The connections also carry the
// other requests between nodes.
package raftnode

import (
	"strings"
)

// NodeIDOf returns the node ID in a state.ServerID. It returns a plain node ID unchanged.
func NodeIDOf(serverID string) string {
	id, _, _ := strings.Cut(serverID, "/")
	return id
}

// PeerAddr is a Raft address: "serverID@host:port". It contains the ID of the intended
// server, so that the stream layer can check it.
func PeerAddr(id, addr string) string { return id + "@" + addr }

// SplitPeerAddr returns the parts of a PeerAddr. The ID is "" if there is none.
func SplitPeerAddr(peer string) (id, addr string) {
	id, addr, found := strings.Cut(peer, "@")
	if !found {
		return "", peer
	}
	return id, addr
}
