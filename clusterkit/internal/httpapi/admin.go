package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Default and maximum of the time that a request waits for a decommission.
const (
	decommissionWait    = time.Minute
	maxDecommissionWait = time.Hour
)

// change handles a change without parameters.
func change(do func(context.Context) error) Endpoint {
	return func(w *Responder, r *http.Request) error { return w.Done(do(r.Context())) }
}

// onNode handles a change of the node in the path.
func onNode(do func(ctx context.Context, nodeID string) error) Endpoint {
	return func(w *Responder, r *http.Request) error {
		return w.Done(do(r.Context(), PathVar(r, "id")))
	}
}

// drainingAnswer reports that a node still has copies.
type drainingAnswer struct {
	Node string `json:"node"`
	// Copies is the number of copies that are left.
	Copies  int    `json:"copies"`
	Message string `json:"message"`
}

func (a *API) decommission(w *Responder, r *http.Request) error {
	id := PathVar(r, "id")
	return a.awaitRemoval(w, r, id, func(ctx context.Context) error { return a.operator.Decommission(ctx, id) })
}

// leave decommissions this node. The application stops it when Done is closed.
func (a *API) leave(w *Responder, r *http.Request) error {
	return a.awaitRemoval(w, r, a.nodeID, a.operator.Depart)
}

// awaitRemoval responds with 204 when the node is removed, or with 202 if it is still
// draining at the end of the wait.
func (a *API) awaitRemoval(w *Responder, r *http.Request, id string, remove func(context.Context) error) error {
	wait, err := Duration(r, "timeout", decommissionWait, maxDecommissionWait)
	if err != nil {
		return err
	}
	w.Within(wait)
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	defer context.AfterFunc(a.polls, cancel)()
	err = remove(ctx)
	if !errors.Is(err, fault.ErrDraining) {
		return w.Done(err)
	}
	answer := drainingAnswer{Node: raftnode.NodeIDOf(id), Message: err.Error() + ": repeat the request to wait until it is removed"}
	if m := a.node.Map(); m != nil {
		answer.Copies = state.CopiesOn(m, answer.Node)
	}
	return w.JSON(http.StatusAccepted, answer)
}

func (a *API) setWeight(w *Responder, r *http.Request) error {
	const example = `{"weight":2}`
	var body struct {
		Weight *int `json:"weight"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.Weight == nil {
		return Missing("weight", example)
	}
	return w.Done(a.operator.SetWeight(r.Context(), PathVar(r, "id"), *body.Weight))
}

func (a *API) setReplicationFactor(w *Responder, r *http.Request) error {
	const example = `{"replication_factor":3}`
	var body struct {
		ReplicationFactor *int `json:"replication_factor"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.ReplicationFactor == nil {
		return Missing("replication_factor", example)
	}
	return w.Done(a.operator.SetReplicationFactor(r.Context(), *body.ReplicationFactor))
}

func (a *API) setMinInSync(w *Responder, r *http.Request) error {
	const example = `{"min_in_sync":2}`
	var body struct {
		MinInSync *int `json:"min_in_sync"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.MinInSync == nil {
		return Missing("min_in_sync", example)
	}
	return w.Done(a.operator.SetMinInSync(r.Context(), *body.MinInSync))
}

func (a *API) raiseEpochs(w *Responder, r *http.Request) error {
	const example = `{"min_epoch":1007}`
	var body struct {
		MinEpoch *uint64 `json:"min_epoch"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.MinEpoch == nil {
		return Missing("min_epoch", example)
	}
	return w.Done(a.operator.RaiseEpochs(r.Context(), *body.MinEpoch))
}

// acceptDataLoss requires the node and the epoch, so that the decision is explicit and
// based on the current state.
func (a *API) acceptDataLoss(w *Responder, r *http.Request) error {
	const example = `{"node":"node-1","epoch":7}, with the epoch that GET /partitions shows`
	var body struct {
		Node  string  `json:"node"`
		Epoch *uint64 `json:"epoch"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	switch {
	case body.Node == "":
		return Missing("node", example)
	case body.Epoch == nil:
		return Missing("epoch", example)
	}
	p, err := a.partition(PathVar(r, "id"))
	if err != nil {
		return err
	}
	return w.Done(a.operator.AcceptDataLoss(r.Context(), p.Index, *body.Epoch, body.Node))
}

func (a *API) acknowledge(w *Responder, r *http.Request) error {
	const example = `{"node":"node-4"}`
	var body struct {
		Node string `json:"node"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.Node == "" {
		return Missing("node", example)
	}
	p, err := a.partition(PathVar(r, "id"))
	if err != nil {
		return err
	}
	return w.Done(a.operator.AcknowledgeReplica(r.Context(), p, body.Node))
}

func (a *API) partition(id string) (*topology.Partition, error) {
	m := a.node.Map()
	if m == nil {
		return nil, a.errNoMap()
	}
	return state.PartitionByID(m, id)
}

func (a *API) setMetadata(w *Responder, r *http.Request) error {
	const example = `{"value":"any text"}`
	var body struct {
		Value *string `json:"value"`
	}
	if err := ReadJSON(w, r, example, &body); err != nil {
		return err
	}
	if body.Value == nil {
		return Missing("value", example)
	}
	return w.Done(a.operator.SetMetadata(r.Context(), PathVar(r, "key"), *body.Value))
}

func (a *API) deleteMetadata(w *Responder, r *http.Request) error {
	return w.Done(a.operator.DeleteMetadata(r.Context(), PathVar(r, "key")))
}
