package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Moves returns the pending moves of the newest map: see [topology.Map.Moves].
func (ck *Plane) Moves() []topology.Move {
	m := ck.Map()
	if m == nil {
		return nil
	}
	moves := m.Moves()
	for i := range moves {
		move := &moves[i]
		if move.Kind != placement.StepCopy || move.Node != ck.opts.NodeID {
			continue
		}
		if stats, ok := ck.data.OwnCopy(&m.Partitions[move.Index]); ok {
			stats.Complete(move)
		}
	}
	return moves
}

// PauseMoves stops moves of copies and primaries until [Plane.ResumeMoves].
func (ck *Plane) PauseMoves(ctx context.Context) error {
	return ck.proposer.Change(ctx, "pause moves", state.Pause{Paused: true})
}

// ResumeMoves ends a pause, if there is one, and plans the placement again.
func (ck *Plane) ResumeMoves(ctx context.Context) error {
	return ck.proposer.Change(ctx, "resume moves", state.Pause{})
}

// CancelMoves pauses all moves and cancels those of the given partitions, or of all partitions if none
// are given.
func (ck *Plane) CancelMoves(ctx context.Context, partitions ...int) error {
	return ck.proposer.Change(ctx, "cancel moves", state.CancelMoves{Partitions: partitions})
}

// Changes are the changes that [Plane.DryRun] assumes. Zero fields change nothing.
type Changes struct {
	Drain   []string       `json:"drain,omitempty"`
	Undrain []string       `json:"undrain,omitempty"`
	Remove  []string       `json:"remove,omitempty"`
	Weights map[string]int `json:"weights,omitempty"`
	// ReplicationFactor is unchanged if it is 0.
	ReplicationFactor int `json:"replication_factor,omitempty"`
}

// Plan lists the moves that the cluster would make.
type Plan struct {
	// Rounds are the steps in order. The steps of one round run in parallel.
	Rounds [][]Step `json:"rounds"`
	// Copies is the number of copies that have to be made. No plan with the same
	// balance needs fewer.
	Copies int `json:"copies"`
	// Nodes lists what each node holds afterwards.
	Nodes []NodeLoad `json:"nodes"`
}

// Step is one change on the way to a [Plan]. Its fields are Partition, Kind and Node.
type Step = placement.Step

// StepKind says what a [Step] does.
type StepKind = placement.StepKind

// The kinds of steps, in the order in which a partition takes them.
const (
	StepCopy     = placement.StepCopy     // the node receives a replica
	StepHandOver = placement.StepHandOver // the node becomes the primary
	StepRelease  = placement.StepRelease  // the node drops its replica
)

// NodeLoad is the number of partitions on a node.
type NodeLoad struct {
	Node      string `json:"node"`
	Primaries int    `json:"primaries"`
	Copies    int    `json:"copies"`
}

// DryRun returns the moves that the cluster would make after the given changes, without changing
// anything.
func (ck *Plane) DryRun(changes Changes) (Plan, error) {
	m := ck.Map()
	if m == nil {
		return Plan{}, fault.ErrNotReady
	}
	return dryRun(m, changes)
}

func dryRun(m *topology.Map, changes Changes) (Plan, error) {
	for _, c := range changes.commands() {
		next, verdict := state.Apply(c, m, 0)
		if err := verdict.Err(); err != nil {
			return Plan{}, err
		}
		m = next
	}
	changed, err := state.Replan(m, state.PlaceableIfAllReturn(m))
	if err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	m, _ = state.Apply(state.Plan{Desired: changed}, m, 0)
	plan := Plan{Rounds: placement.Steps(topology.Situation(m)), Nodes: []NodeLoad{}}
	for _, round := range plan.Rounds {
		for _, step := range round {
			if step.Kind == placement.StepCopy {
				plan.Copies++
			}
		}
	}
	for _, n := range m.Nodes {
		load := NodeLoad{Node: n.ID}
		for i := range m.Partitions {
			if at := slices.Index(m.Partitions[i].Desired, n.ID); at >= 0 {
				load.Copies++
				if at == 0 {
					load.Primaries++
				}
			}
		}
		plan.Nodes = append(plan.Nodes, load)
	}
	return plan, nil
}

func (c Changes) commands() []state.Command {
	commands := []state.Command{state.Pause{}}
	if c.ReplicationFactor != 0 {
		commands = append(commands, state.SetReplicationFactor{ReplicationFactor: c.ReplicationFactor})
	}
	for _, id := range c.Undrain {
		commands = append(commands, state.Drain{Node: id})
	}
	for _, id := range slices.Sorted(maps.Keys(c.Weights)) {
		commands = append(commands, state.SetWeight{Node: id, Weight: c.Weights[id]})
	}
	for _, id := range c.Drain {
		commands = append(commands, state.Drain{Node: id, Drain: true})
	}
	for _, id := range c.Remove {
		commands = append(commands, state.Remove{Node: id})
	}
	return commands
}

// Relocation changes the planned nodes of one partition. Set From and To together, or
// neither.
type Relocation struct {
	// From is the node whose copy moves to To.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Primary is the new planned primary. If it is "", the planned primary stays, or
	// changes from From to To.
	Primary string `json:"primary,omitempty"`
}

// Relocated is the result of a [Relocation].
type Relocated struct {
	// Desired are the planned nodes, with the planned primary first.
	Desired []string `json:"desired"`
	// UntilNextPlan is true if the change makes the load uneven, so that the next plan
	// may undo it. The cluster plans again when a node joins, leaves or changes, when
	// moves are resumed, and when there is a new leader.
	UntilNextPlan bool `json:"until_next_plan,omitempty"`
}

// Relocate changes the planned nodes of a partition; [Plane.Moves] shows the progress.
func (ck *Plane) Relocate(ctx context.Context, partition int, r Relocation) (Relocated, error) {
	m := ck.Map()
	if m == nil {
		return Relocated{}, fault.ErrNotReady
	}
	if partition < 0 || partition >= len(m.Partitions) {
		return Relocated{}, fmt.Errorf("%w: %d: use 0 to %d", fault.ErrNoPartition, partition, len(m.Partitions)-1)
	}
	c := state.Relocate{Partition: partition, Relocation: state.Relocation(r), Desired: m.Partitions[partition].Desired}
	next, verdict := state.Apply(c, m, 0)
	if err := verdict.Err(); err != nil {
		return Relocated{}, fmt.Errorf("move partition %d: %w", partition, err)
	}
	out := Relocated{Desired: next.Partitions[partition].Desired}
	unpaused, _ := state.Apply(state.Pause{}, next, 0)
	changes, err := state.Replan(unpaused, state.PlaceableIfAllReturn(unpaused))
	if err != nil {
		return Relocated{}, fmt.Errorf("move partition %d: plan: %w", partition, err)
	}
	out.UntilNextPlan = len(changes) > 0
	return out, ck.proposer.Change(ctx, fmt.Sprintf("move partition %d", partition), c)
}
