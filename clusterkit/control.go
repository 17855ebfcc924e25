package clusterkit

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/jsonlimit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// The control calls are HTTP on the control streams: POST, JSON both ways.
const (
	pathRenew   = "/renew"
	pathPropose = "/propose"
	pathJoin    = "/join"

	pathAnnounce = "/announce"
	pathProcess  = "/process"
	pathProtocol = "/protocol"
)

type proposeRequest struct {
	Command []byte `json:"command"`
}

// leaderAPI handles the requests that only the Raft leader can answer. On other nodes,
// the errors match ErrNoLeader.
type leaderAPI interface {
	renew(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error)
	accept(ctx context.Context, command state.Command) (state.Result, error)
	admit(ctx context.Context, req admission.JoinRequest) (admission.JoinResponse, error)
}

// controlHandler handles the requests of other nodes. handleAnnouncement handles
// announcements, and processEnded the reports of companions, on any node. process is the ID
// of this process.
func controlHandler(api leaderAPI, process string, handleAnnouncement func(context.Context, admission.AnnounceRequest) (admission.AnnounceResponse, error), processEnded func(context.Context, companion.Report) companion.Answer) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+pathRenew, func(w http.ResponseWriter, r *http.Request) {
		var req lease.RenewRequest
		if !readControl(w, r, &req) {
			return
		}
		resp, err := api.renew(r.Context(), req)
		if err != nil {
			resp = lease.RenewResponse{Code: fault.CodeOf(err), Message: err.Error()}
		}
		writeControl(w, resp)
	})
	mux.HandleFunc("POST "+pathPropose, func(w http.ResponseWriter, r *http.Request) {
		var req proposeRequest
		if !readControl(w, r, &req) {
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), raftnode.ProposeTimeout)
		defer cancel()
		verdict, err := proposeForPeer(ctx, api, req.Command)
		if err != nil {
			verdict = state.Result{Code: fault.CodeOf(err), Message: err.Error()}
		}
		writeControl(w, verdict)
	})
	mux.HandleFunc("POST "+pathAnnounce, func(w http.ResponseWriter, r *http.Request) {
		var req admission.AnnounceRequest
		if !readControl(w, r, &req) {
			return
		}
		resp, err := handleAnnouncement(r.Context(), req)
		if err != nil {
			resp = admission.AnnounceResponse{Code: fault.CodeOf(err), Message: err.Error()}
		}
		writeControl(w, resp)
	})
	mux.HandleFunc("POST "+pathProcess, func(w http.ResponseWriter, _ *http.Request) { writeControl(w, process) })
	mux.HandleFunc("POST "+pathProtocol, func(w http.ResponseWriter, _ *http.Request) { writeControl(w, protocol.Latest) })
	mux.HandleFunc("POST "+companion.Path, func(w http.ResponseWriter, r *http.Request) {
		var report companion.Report
		if readControl(w, r, &report) {
			writeControl(w, processEnded(r.Context(), report))
		}
	})
	mux.HandleFunc("POST "+pathJoin, func(w http.ResponseWriter, r *http.Request) {
		var req admission.JoinRequest
		if !readControl(w, r, &req) {
			return
		}
		resp, err := api.admit(r.Context(), req)
		if err != nil {
			resp = admission.RefusedJoin(err)
		}
		writeControl(w, resp)
	})
	return mux
}

// proposeForPeer proposes a command of another node, if nodes may send it. All other
// commands come only from the controller.
func proposeForPeer(ctx context.Context, api leaderAPI, encoded []byte) (state.Result, error) {
	// The first two bytes are the format and the kind.
	if err := jsonlimit.Check(encoded[min(2, len(encoded)):]); err != nil {
		return state.Result{}, fmt.Errorf("%w: the command: %w", fault.ErrBadRequest, err)
	}
	c, err := state.Decode(encoded)
	if err != nil {
		return state.Result{}, fmt.Errorf("%w: %w", fault.ErrBadRequest, err)
	}
	switch c := c.(type) {
	case state.PartitionCommand, state.Batch, state.ReportStorage:
	case state.Drain, state.SetWeight, state.Remove, state.AcceptDataLoss, state.Relocate, state.ReportDisk:
	case state.Pause, state.CancelMoves, state.SetReplicationFactor, state.SetMinInSync, state.RaiseEpochs, state.SetMetadata, state.PrepareStop:
	case state.Register:
		if !raftnode.NodeIDPattern.MatchString(c.Node.ID) || c.Node.Store == "" || c.Node.RaftAddr == "" || !strings.HasPrefix(c.Node.RaftID, raftnode.ServerID(c.Node.ID, "")) {
			return state.Result{}, fmt.Errorf("%w: a registration needs the node's ID, store, Raft ID and address", fault.ErrBadRequest)
		}
	case state.ConfirmDepartures:
		if c.Store == "" {
			return state.Result{}, fmt.Errorf("%w: only the leader can end the departures of all nodes", fault.ErrBadRequest)
		}
	case state.EndSession:
		if c.Term != 0 {
			return state.Result{}, fmt.Errorf("%w: only the leader can end the session of another node", fault.ErrBadRequest)
		}
	default:
		return state.Result{}, fmt.Errorf("%w: a node cannot propose a %T", fault.ErrBadRequest, c)
	}
	return api.accept(ctx, c)
}

func readControl(w http.ResponseWriter, r *http.Request, into any) bool {
	if err := jsonlimit.Decode(r.Body, raftnode.MaxBody, into); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return false
	}
	return true
}

func writeControl(w http.ResponseWriter, answer any) {
	w.Header().Set("Content-Type", "application/json")
	// A failed write closes the connection, and the caller sees that.
	_ = json.NewEncoder(w).Encode(answer)
}
