// Package replicatedtest checks a [replicated.StateMachine] in an ordinary test, without a cluster.
//
//	func TestLedger(t *testing.T) {
//		replicatedtest.Check(t, newLedger,
//			replicated.Command{Key: "ann", Data: []byte("deposit 1000")},
//			replicated.Command{Key: "ann", Data: []byte("pay 3000")},
//		)
//	}
package replicatedtest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/replicated"
	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

// copies is how many state machines repeat each command. Of a map with two items, Go returns
// the same one first in seven of eight cases.
const copies = 128

// Check executes the commands in order, and fails the test at the first of these mistakes:
//
//   - Apply gives different answers, or leaves different states, for the same commands.
//   - Apply panics, or changes the state and then returns an error.
//   - Snapshot and Restore fail or lose a field, or the restored state behaves differently.
//
// It compares states as the nodes do, including unexported fields. It finds only what the commands
// reach, so use each kind of command, and some that are refused. A command without a time is one
// second later than the one before. The time of Check grows with the commands and the state.
func Check[S replicated.StateMachine](tb testing.TB, create func() S, commands ...replicated.Command) {
	tb.Helper()
	if len(commands) == 0 {
		tb.Fatal("replicatedtest.Check: commands: none were given: pass at least one of each kind")
		return
	}
	c := checker[S]{create: create, live: create()}
	for range max(2, min(copies, copies*copies/len(commands))) {
		c.copies = append(c.copies, create())
	}
	if err := c.restore(); err != nil {
		tb.Fatalf("the empty state: %v", err)
		return
	}
	now := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	for i, command := range commands {
		if command.Time.IsZero() {
			command.Time = now.Add(time.Second)
		}
		now = command.Time
		if err := c.step(command); err != nil {
			tb.Fatalf("command %d (key %q, data %.60q): %v", i, command.Key, command.Data, err)
			return
		}
	}
}

type checker[S replicated.StateMachine] struct {
	create func() S
	// live and copies have executed all commands. restored comes from the last snapshot of live.
	live, restored S
	copies         []S
}

func (c *checker[S]) step(command replicated.Command) error {
	want, err := apply(c.live, command)
	if err != nil {
		return err
	}
	if want.refused {
		if field := statediff.Find(c.live, c.restored); field != "" {
			return fmt.Errorf("Apply changes %s and then refuses the command: check a command before you change the state", field)
		}
	}
	for _, other := range c.copies {
		if err := c.repeat(other, command, want); err != nil {
			return fmt.Errorf("another copy differs: %w: make Apply depend only on the state and the command, not on a clock, a random number or the order of a map", err)
		}
	}
	if err := c.repeat(c.restored, command, want); err != nil {
		return fmt.Errorf("a restored copy differs: %w: let Restore create empty maps, rebuild tagged fields, and share the pointers that were shared", err)
	}
	return c.restore()
}

// repeat executes a command on another state machine, and compares that with the live one.
func (c *checker[S]) repeat(other S, command replicated.Command, want outcome) error {
	got, err := apply(other, command)
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("it gives %v, and the first one %v", got, want)
	}
	if field := statediff.Find(c.live, other); field != "" {
		return errors.New("it has another value in " + field)
	}
	return nil
}

// restore takes a snapshot of the live state, and compares what it brings back.
func (c *checker[S]) restore() error {
	var b bytes.Buffer
	if err := c.live.Snapshot(&b); err != nil {
		return fmt.Errorf("StateMachine.Snapshot: %w", err)
	}
	c.restored = c.create()
	if err := c.restored.Restore(&b); err != nil {
		return fmt.Errorf("StateMachine.Restore: %w", err)
	}
	return statediff.Restored(c.live, c.restored)
}

// outcome is what the copies must agree on. The text of a refusal is no part of it.
type outcome struct {
	answer  string
	refused bool
}

func (o outcome) String() string {
	if o.refused {
		return "a refusal"
	}
	return fmt.Sprintf("the answer %.60q", o.answer)
}

// apply returns an error if Apply panics.
func apply(s replicated.StateMachine, c replicated.Command) (_ outcome, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("StateMachine.Apply panicked: %v", p)
		}
	}()
	c.Data = bytes.Clone(c.Data)
	answer, refusal := s.Apply(c)
	if refusal != nil {
		return outcome{refused: true}, nil //nolint:nilerr // a refusal is an outcome
	}
	return outcome{answer: string(answer)}, nil
}
