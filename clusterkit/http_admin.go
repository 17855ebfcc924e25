package clusterkit

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// Default and maximum of the time that a request waits for a decommission.
const (
	decommissionWait    = time.Minute
	maxDecommissionWait = time.Hour
)

// change handles a change without parameters.
func change(do func(context.Context) error) httpapi.Endpoint {
	return func(w *httpapi.Responder, r *http.Request) error { return w.Done(do(r.Context())) }
}

// onNode handles a change of the node in the path.
func onNode(do func(ctx context.Context, nodeID string) error) httpapi.Endpoint {
	return func(w *httpapi.Responder, r *http.Request) error {
		return w.Done(do(r.Context(), httpapi.PathVar(r, "id")))
	}
}

// drainingAnswer reports that a node still has copies.
type drainingAnswer struct {
	Node string `json:"node"`
	// Copies is the number of copies that are left.
	Copies  int    `json:"copies"`
	Message string `json:"message"`
}

func (a *api) decommission(w *httpapi.Responder, r *http.Request) error {
	id := httpapi.PathVar(r, "id")
	return a.awaitRemoval(w, r, id, func(ctx context.Context) error { return a.ck.Decommission(ctx, id) })
}

// leave decommissions this node. The application stops it when Done is closed.
func (a *api) leave(w *httpapi.Responder, r *http.Request) error {
	return a.awaitRemoval(w, r, a.ck.opts.NodeID, a.ck.depart)
}

// awaitRemoval responds with 204 when the node is removed, or with 202 if it is still
// draining at the end of the wait.
func (a *api) awaitRemoval(w *httpapi.Responder, r *http.Request, id string, remove func(context.Context) error) error {
	wait, err := httpapi.Duration(r, "timeout", decommissionWait, maxDecommissionWait)
	if err != nil {
		return err
	}
	w.Within(wait)
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	defer context.AfterFunc(a.polls, cancel)()
	err = remove(ctx)
	if !errors.Is(err, ErrDraining) {
		return w.Done(err)
	}
	answer := drainingAnswer{Node: raftnode.NodeIDOf(id), Message: err.Error() + ": repeat the request to wait until it is removed"}
	if m := a.ck.Map(); m != nil {
		answer.Copies = state.CopiesOn(m, answer.Node)
	}
	return w.JSON(http.StatusAccepted, answer)
}

func (a *api) setWeight(w *httpapi.Responder, r *http.Request) error {
	const example = `{"weight":2}`
	var body struct {
		Weight *int `json:"weight"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.Weight == nil {
		return httpapi.Missing("weight", example)
	}
	return w.Done(a.ck.SetWeight(r.Context(), httpapi.PathVar(r, "id"), *body.Weight))
}

func (a *api) setReplicationFactor(w *httpapi.Responder, r *http.Request) error {
	const example = `{"replication_factor":3}`
	var body struct {
		ReplicationFactor *int `json:"replication_factor"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.ReplicationFactor == nil {
		return httpapi.Missing("replication_factor", example)
	}
	return w.Done(a.ck.SetReplicationFactor(r.Context(), *body.ReplicationFactor))
}

func (a *api) setMinInSync(w *httpapi.Responder, r *http.Request) error {
	const example = `{"min_in_sync":2}`
	var body struct {
		MinInSync *int `json:"min_in_sync"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.MinInSync == nil {
		return httpapi.Missing("min_in_sync", example)
	}
	return w.Done(a.ck.SetMinInSync(r.Context(), *body.MinInSync))
}

func (a *api) raiseEpochs(w *httpapi.Responder, r *http.Request) error {
	const example = `{"min_epoch":1007}`
	var body struct {
		MinEpoch *uint64 `json:"min_epoch"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.MinEpoch == nil {
		return httpapi.Missing("min_epoch", example)
	}
	return w.Done(a.ck.RaiseEpochs(r.Context(), *body.MinEpoch))
}

// acceptDataLoss requires the node and the epoch, so that the decision is explicit and
// based on the current state.
func (a *api) acceptDataLoss(w *httpapi.Responder, r *http.Request) error {
	const example = `{"node":"node-1","epoch":7}, with the epoch that GET /partitions shows`
	var body struct {
		Node  string  `json:"node"`
		Epoch *uint64 `json:"epoch"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	switch {
	case body.Node == "":
		return httpapi.Missing("node", example)
	case body.Epoch == nil:
		return httpapi.Missing("epoch", example)
	}
	p, err := a.partition(httpapi.PathVar(r, "id"))
	if err != nil {
		return err
	}
	return w.Done(a.ck.AcceptDataLoss(r.Context(), p.Index, *body.Epoch, body.Node))
}

func (a *api) partition(id string) (*Partition, error) {
	m := a.ck.Map()
	if m == nil {
		return nil, a.ck.errNoMap()
	}
	return state.PartitionByID(m, id)
}

func (a *api) setMetadata(w *httpapi.Responder, r *http.Request) error {
	const example = `{"value":"any text"}`
	var body struct {
		Value *string `json:"value"`
	}
	if err := httpapi.ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.Value == nil {
		return httpapi.Missing("value", example)
	}
	return w.Done(a.ck.SetMetadata(r.Context(), httpapi.PathVar(r, "key"), *body.Value))
}

func (a *api) deleteMetadata(w *httpapi.Responder, r *http.Request) error {
	return w.Done(a.ck.DeleteMetadata(r.Context(), httpapi.PathVar(r, "key")))
}
