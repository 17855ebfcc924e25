// Package replicatedreader reads the data of an application that ran on package replicated, which
// releases 0.1.0 to 0.6.0 had. [Read] rebuilds the state machines from the directories of the stopped
// nodes, so that the application can write their content to another store.
//
// A state machine compiles unchanged if its file imports this package under the old name:
//
//	import replicated "github.com/skshohagmiah/clusterkit/replicatedreader"
//
// docs/library/replicated.md has the steps of a migration.
package replicatedreader

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// StateMachine is the state of one partition. Use the type that wrote the data, with the same fields
// and the same logic: gob and JSON silently skip fields that they do not know.
type StateMachine interface {
	// Apply executes a command that was logged after the snapshot. An error rejects the command.
	Apply(c Command) (answer []byte, err error)
	// Restore reads a snapshot into a new, empty state machine.
	Restore(r io.Reader) error
}

// Command is a logged command.
type Command struct {
	Key  string
	Data []byte
	// Time is when the primary received the command, in UTC. It never goes back within a partition.
	Time time.Time
}

// ErrUnknownCommand is what Apply returns for a command that it does not know. [Read] then fails,
// unless the primary has rejected that command too.
var ErrUnknownCommand = errors.New("unknown command")

// Read calls visit with the state machine of each partition, in order, and keeps only one in memory
// at a time. dataDirs are the DataDirs of all nodes, or copies of them. create returns an empty state
// machine. Read writes nothing to these directories, and fails while one of the nodes runs.
//
// Each state has the effect of every acknowledged command. A command whose outcome was unknown may or
// may not be included, but the same directories always give the same states.
//
// A node may be left out if the others prove that it has no acknowledged command which they lack.
// Read returns an error instead of a state that may be incomplete. It stops at the first error, also at
// one of visit, so only a nil result means that visit has seen all data.
func Read[S StateMachine](dataDirs []string, create func() S, visit func(partition int, state S) error) (err error) {
	var c cluster
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.open(dataDirs); err != nil {
		return err
	}
	for id := range c.partitionCount() {
		state, err := readPartition(&c, uint32(id), create)
		if err == nil {
			err = visit(id, state)
		}
		if err != nil {
			return fmt.Errorf("partition-%d: %w", id, err)
		}
	}
	return nil
}

// readPartition rebuilds the state from the first of the most up-to-date replicas that allows it.
func readPartition[S StateMachine](c *cluster, id uint32, create func() S) (state S, err error) {
	candidates, err := mostUpToDate(c.replicas(id))
	if err != nil {
		return state, err
	}
	var failures []error
	for _, r := range candidates {
		rebuilt, err := rebuild(r, create)
		if err == nil {
			return rebuilt, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", r.node.dataDir, err))
	}
	return state, errors.Join(failures...)
}
