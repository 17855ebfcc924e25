package state

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// PartitionCommand changes one partition, on the condition that it is still in the state that the proposer
// has seen. After a restart or a failover, thousands of these are proposed at once.
type PartitionCommand interface {
	Command
	// change applies the command to an edit, which has the earlier commands of its [Batch].
	change(e *edit, term uint64) Result
}

// Batch applies commands in their order, each with its own result. They share one Raft entry and one new
// map, so the nodes pass over all partitions only once.
type Batch struct {
	Commands []Batched `json:"commands"`
}

func (Batch) kind() commandKind { return kindBatch }

func (b Batch) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if m == nil {
		return nil, refuse(fault.CodeNoCluster, "")
	}
	e := newEdit(m)
	results := make([]Result, len(b.Commands))
	for i, c := range b.Commands {
		results[i] = c.command.change(e, term)
	}
	if e.electionReason != "" {
		e.electMissing(e.electionReason)
	}
	if e.dropsAbsent {
		e.dropAbsentFromNewEpochs()
	}
	return e.result(), Result{Commands: results}
}

// applyAlone applies a command that has an entry of its own.
func applyAlone(c PartitionCommand, m *topology.Map, term uint64) (*topology.Map, Result) {
	next, result := Batch{Commands: []Batched{{command: c}}}.apply(m, term)
	return next, result.OfCommand(0)
}

// OfCommand returns the result of one command of a [Batch]. If the whole batch has failed, that is r.
func (r Result) OfCommand(i int) Result {
	switch {
	case i < len(r.Commands):
		return r.Commands[i]
	case r.Code == fault.CodeOK:
		return refuse(fault.CodeUnknown, "the response has no result for command %d", i)
	default:
		return r
	}
}

// Batched is a command of a [Batch]. It keeps its encoding, because the leader copies it into another batch.
type Batched struct {
	command PartitionCommand
	// encoded is a JSON object with the fields of batchedFields.
	encoded []byte
}

type batchedFields struct {
	Kind commandKind     `json:"kind"`
	Body json.RawMessage `json:"body"`
}

// NewBatched encodes a command for a batch.
func NewBatched(c PartitionCommand) (Batched, error) {
	body, err := json.Marshal(c)
	if err != nil {
		return Batched{}, fmt.Errorf("encode command: %w", err)
	}
	encoded, err := json.Marshal(batchedFields{Kind: c.kind(), Body: body})
	return Batched{command: c, encoded: encoded}, err
}

// Command returns the command.
func (b Batched) Command() PartitionCommand { return b.command }

// Size returns the length of the encoding.
func (b Batched) Size() int { return len(b.encoded) }

// MarshalJSON implements [json.Marshaler].
func (b Batched) MarshalJSON() ([]byte, error) { return b.encoded, nil }

// UnmarshalJSON implements [json.Unmarshaler]. It rejects a command that is no [PartitionCommand].
func (b *Batched) UnmarshalJSON(data []byte) error {
	var fields batchedFields
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	if fields.Kind == kindBatch {
		return errors.New("a batch cannot contain a batch")
	}
	c, err := decodeKind(fields.Kind, fields.Body)
	if err != nil {
		return err
	}
	command, ok := c.(PartitionCommand)
	if !ok {
		return fmt.Errorf("a batch cannot contain a %T", c)
	}
	*b = Batched{command: command, encoded: append([]byte(nil), data...)}
	return nil
}

var errEmptyBatch = errors.New("decode batch: it has no commands")

func decodeBatch(body []byte) (Command, error) {
	var b Batch
	if err := json.Unmarshal(body, &b); err != nil {
		return nil, fmt.Errorf("decode batch: %w", err)
	}
	if len(b.Commands) == 0 {
		return nil, errEmptyBatch
	}
	return b, nil
}

// decodeInSyncBatch reads a batch in the form that has only changes of in-sync sets. No node writes it any more.
func decodeInSyncBatch(body []byte) (Command, error) {
	var old struct {
		Changes []ChangeInSync `json:"changes"`
	}
	if err := json.Unmarshal(body, &old); err != nil {
		return nil, fmt.Errorf("decode batch: %w", err)
	}
	var b Batch
	for _, change := range old.Changes {
		batched, err := NewBatched(change)
		if err != nil {
			return nil, err
		}
		b.Commands = append(b.Commands, batched)
	}
	if len(b.Commands) == 0 {
		return nil, errEmptyBatch
	}
	return b, nil
}

// assigned returns a copy of a partition as the edit has it now, or nil and the refusal.
func (e *edit) assigned(index int) (*topology.Partition, Result) {
	if p, bad := partitionAt(e.base, index); p == nil {
		return nil, bad
	}
	return new(e.partitions[index]), Result{}
}
