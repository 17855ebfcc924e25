package raftnode

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// The control calls are HTTP on the control streams: POST, JSON both ways.
const (
	PathRenew   = "/renew"
	PathPropose = "/propose"
	PathJoin    = "/join"

	PathAnnounce = "/announce"
	PathProcess  = "/process"
	PathProtocol = "/protocol"
)

// ProposeRequest is the body of [PathPropose].
type ProposeRequest struct {
	Command []byte `json:"command"`
}

// ReadControl decodes a request. If that fails, it responds and returns false.
func ReadControl(w http.ResponseWriter, r *http.Request, into any) bool {
	if err := httpkit.DecodeJSON(r.Body, MaxBody, into); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return false
	}
	return true
}

// WriteControl sends a response.
func WriteControl(w http.ResponseWriter, answer any) {
	w.Header().Set("Content-Type", "application/json")
	// A failed write closes the connection, and the caller sees that.
	_ = json.NewEncoder(w).Encode(answer)
}

// ProcessAt returns the ID of the process that runs as the server at a Raft address.
func ProcessAt(ctx context.Context, client *Client, server, addr string) (process string, err error) {
	err = client.Call(ctx, PeerAddr(server, addr), PathProcess, struct{}{}, &process)
	return process, err
}
