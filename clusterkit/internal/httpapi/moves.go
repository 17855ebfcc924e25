package httpapi

import (
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

type movesAnswer struct {
	Version uint64 `json:"version"`
	// Paused is as in [topology.Map].
	Paused bool            `json:"paused"`
	Moves  []topology.Move `json:"moves"`
	// The other fields are there only without the store, which reports on its copies itself.
	Rebalance *migration.Rebalance `json:"rebalance,omitempty"`
	Copies    []migration.Report   `json:"copies,omitempty"`
	Throttle  *throttleAnswer      `json:"throttle,omitempty"`
}

func newMovesAnswer(m *topology.Map, moves []topology.Move) movesAnswer {
	if moves == nil {
		moves = []topology.Move{}
	}
	return movesAnswer{Version: m.Version, Paused: m.Paused, Moves: moves}
}

// moves lists the moves, with the reasons that only the hooks of their nodes know. The store
// reports on its copies itself, so there the map is enough.
func (a *API) moves() Endpoint {
	ofMap := a.view(func(s mapView) any { return newMovesAnswer(s.m, s.m.Moves()) })
	ofNodes := a.viewOf(func(r *http.Request, m *topology.Map) (any, error) {
		answer := a.surveyMoves(r.Context(), m)
		answer.Throttle = a.throttleIn(m)
		return answer, nil
	})
	return func(w *Responder, r *http.Request) error {
		if w.Header().Get(protocol.StoreHeader) == protocol.WithStore {
			return ofMap(w, r)
		}
		return ofNodes(w, r)
	}
}

// cancelMoves cancels all moves if no partitions are named.
func (a *API) cancelMoves(w *Responder, r *http.Request) error {
	var body struct {
		Partitions []string `json:"partitions"`
	}
	if err := ReadOptionalJSON(w, r, `{"partitions":["partition-5"]}, or no body for all partitions`, &body); err != nil {
		return err
	}
	if body.Partitions != nil && len(body.Partitions) == 0 {
		return fmt.Errorf(`%w: field "partitions" is empty: name some, or leave it out to cancel all moves`, fault.ErrBadRequest)
	}
	partitions := make([]int, len(body.Partitions))
	for i, id := range body.Partitions {
		p, err := a.partition(id)
		if err != nil {
			return err
		}
		partitions[i] = p.Index
	}
	return w.Done(a.operator.CancelMoves(r.Context(), partitions...))
}

// Relocated is clusterkit.Relocated.
type Relocated struct {
	Desired       []string `json:"desired"`
	UntilNextPlan bool     `json:"until_next_plan,omitempty"`
}

func (a *API) relocate(w *Responder, r *http.Request) error {
	const example = `{"from":"node-1","to":"node-4"}, {"primary":"node-2"}, or both`
	var change state.Relocation
	if err := ReadJSON(w, r, example, &change); err != nil {
		return err
	}
	p, err := a.partition(PathVar(r, "id"))
	if err != nil {
		return err
	}
	moved, err := a.operator.Relocate(r.Context(), p.Index, change)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, moved)
}

// Changes is clusterkit.Changes.
type Changes struct {
	Drain             []string       `json:"drain,omitempty"`
	Undrain           []string       `json:"undrain,omitempty"`
	Remove            []string       `json:"remove,omitempty"`
	Weights           map[string]int `json:"weights,omitempty"`
	ReplicationFactor int            `json:"replication_factor,omitempty"`
}

// Plan is clusterkit.Plan.
type Plan struct {
	Rounds [][]placement.Step
	Copies int
	Nodes  []NodeLoad
}

// NodeLoad is clusterkit.NodeLoad.
type NodeLoad struct {
	Node      string `json:"node"`
	Primaries int    `json:"primaries"`
	Copies    int    `json:"copies"`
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

func (a *API) plan(w *Responder, r *http.Request) error {
	var changes Changes
	const example = `{"drain":["node-1"],"undrain":[],"remove":[],"weights":{"node-2":2},"replication_factor":3}, with any of these fields, or no body to change nothing`
	if err := ReadOptionalJSON(w, r, example, &changes); err != nil {
		return err
	}
	plan, err := a.operator.DryRun(changes)
	if err != nil {
		return err
	}
	answer := planAnswer{make([][]plannedStep, len(plan.Rounds)), plan.Copies, plan.Nodes}
	for i, round := range plan.Rounds {
		for _, step := range round {
			id := a.node.Map().Partitions[step.Partition].ID
			answer.Rounds[i] = append(answer.Rounds[i], plannedStep{id, step.Partition, step.Kind, step.Node})
		}
	}
	return w.JSON(http.StatusOK, answer)
}

// throttleAnswer has the limits of the copier, which are the same on all nodes.
type throttleAnswer struct {
	BytesPerSecond int64 `json:"bytes_per_second"`
	Copies         int   `json:"copies"`
	// Override is what an operator has set, if anything.
	Override *migration.Override `json:"override,omitempty"`
}

// throttleIn returns nil if the application makes its copies itself.
func (a *API) throttleIn(m *topology.Map) *throttleAnswer {
	if !a.node.HasCopier() {
		return nil
	}
	limits := migration.Defaults()
	override, _ := migration.OverrideIn(m.Metadata) // an invalid one is not in force
	if override != nil {
		limits = override.On(limits)
	}
	return &throttleAnswer{BytesPerSecond: limits.BytesPerSecond, Copies: limits.Copies, Override: override}
}
