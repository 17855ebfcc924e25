package clusterkit

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/migration"
)

type movesAnswer struct {
	Version uint64 `json:"version"`
	// Paused is as in [Map].
	Paused bool   `json:"paused"`
	Moves  []Move `json:"moves"`
	// Copies and Throttle are there only without the store, which reports on its copies itself.
	Copies   []migration.Report `json:"copies,omitempty"`
	Throttle *throttleAnswer    `json:"throttle,omitempty"`
}

func newMovesAnswer(m *Map, moves []Move) movesAnswer {
	if moves == nil {
		moves = []Move{}
	}
	return movesAnswer{Version: m.Version, Paused: m.Paused, Moves: moves}
}

// moves lists the moves, with the reasons that only the hooks of their nodes know. The store
// reports on its copies itself, so there the map is enough.
func (a *api) moves() httpapi.Endpoint {
	ofMap := a.view(func(s mapView) any { return newMovesAnswer(s.m, s.m.Moves()) })
	ofNodes := a.viewOf(func(r *http.Request, m *Map) (any, error) {
		moves, copies := a.ck.surveyMoves(r.Context(), m)
		answer := newMovesAnswer(m, moves)
		answer.Copies, answer.Throttle = copies, a.ck.throttleIn(m)
		return answer, nil
	})
	return func(w *httpapi.Responder, r *http.Request) error {
		if w.Header().Get(protocol.StoreHeader) == protocol.WithStore {
			return ofMap(w, r)
		}
		return ofNodes(w, r)
	}
}

// cancelMoves cancels all moves if no partitions are named.
func (a *api) cancelMoves(w *httpapi.Responder, r *http.Request) error {
	var body struct {
		Partitions []string `json:"partitions"`
	}
	if err := httpapi.ReadOptionalJSON(w, r, `{"partitions":["partition-5"]}, or no body for all partitions`, &body); err != nil {
		return err
	}
	partitions := make([]int, len(body.Partitions))
	for i, id := range body.Partitions {
		p, err := a.partition(id)
		if err != nil {
			return err
		}
		partitions[i] = p.Index
	}
	return w.Done(a.ck.CancelMoves(r.Context(), partitions...))
}

func (a *api) relocate(w *httpapi.Responder, r *http.Request) error {
	const example = `{"from":"node-1","to":"node-4"}, {"primary":"node-2"}, or both`
	var change Relocation
	if err := httpapi.ReadJSON(w, r, example, &change); err != nil {
		return err
	}
	p, err := a.partition(httpapi.PathVar(r, "id"))
	if err != nil {
		return err
	}
	moved, err := a.ck.Relocate(r.Context(), p.Index, change)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, moved)
}

// planAnswer is a [Plan] with the partitions' IDs.
type planAnswer struct {
	Rounds [][]plannedStep `json:"rounds"`
	Copies int             `json:"copies"`
	Nodes  []NodeLoad      `json:"nodes"`
}

type plannedStep struct {
	Partition string             `json:"partition"`
	Index     int                `json:"index"`
	Kind      placement.StepKind `json:"kind"`
	Node      string             `json:"node"`
}

func (a *api) plan(w *httpapi.Responder, r *http.Request) error {
	var changes Changes
	const example = `{"drain":["node-1"],"undrain":[],"remove":[],"weights":{"node-2":2},"replication_factor":3}, with any of these fields, or no body to change nothing`
	if err := httpapi.ReadOptionalJSON(w, r, example, &changes); err != nil {
		return err
	}
	plan, err := a.ck.DryRun(changes)
	if err != nil {
		return err
	}
	answer := planAnswer{make([][]plannedStep, len(plan.Rounds)), plan.Copies, plan.Nodes}
	for i, round := range plan.Rounds {
		for _, step := range round {
			id := a.ck.Map().Partitions[step.Partition].ID
			answer.Rounds[i] = append(answer.Rounds[i], plannedStep{id, step.Partition, step.Kind, step.Node})
		}
	}
	return w.JSON(http.StatusOK, answer)
}
