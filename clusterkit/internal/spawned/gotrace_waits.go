package spawned

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
)

// TraceWait is a place at which a goroutine has blocked to receive from the network or from a channel.
type TraceWait struct {
	Goroutine GoroutineID
	// Stack has the outermost function first, and only the names of functions and files. It is never
	// empty, and must not be changed.
	Stack []runtime.Frame
}

// receiveReasons are the runtime's names for these waits. It has others for locks and the garbage collector.
var receiveReasons = []string{"network", "select", "chan receive"}

type (
	stringID uint64
	stackID  uint64
)

// block is a goBlock event.
type block struct {
	goroutine GoroutineID
	reason    stringID
	stack     stackID
}

// frameFields is the number of varints in a frame of a stack.
const frameFields = 4

// waitTables collects the waits of one generation. Events refer to strings and stacks by number, and the
// tables for these numbers can follow them.
type waitTables struct {
	blocks map[block]bool
	// Few entries of the tables belong to a wait, so they stay encoded.
	strings map[stringID][]byte
	stacks  map[stackID][]byte
}

func newWaitTables() waitTables {
	return waitTables{blocks: map[block]bool{}, strings: map[stringID][]byte{}, stacks: map[stackID][]byte{}}
}

func (t *waitTables) reset() {
	clear(t.blocks)
	clear(t.strings)
	clear(t.stacks)
}

// addStrings keeps the slice, as addStacks does.
func (t *waitTables) addStrings(entries []byte) error {
	for len(entries) > 0 {
		id, length, rest, err := readEntryHead(entries, stringEntry)
		if err != nil {
			return err
		}
		if length > uint64(len(rest)) {
			return errors.New("a string is truncated")
		}
		t.strings[stringID(id)] = rest[:length]
		entries = rest[length:]
	}
	return nil
}

func (t *waitTables) addStacks(entries []byte) error {
	for len(entries) > 0 {
		id, length, frames, err := readEntryHead(entries, stackEntry)
		if err != nil {
			return err
		}
		entries = frames
		for range length {
			var frame [frameFields]uint64
			if entries, err = readVarints(entries, frame[:]); err != nil {
				return err
			}
		}
		t.stacks[stackID(id)] = frames[:len(frames)-len(entries)]
	}
	return nil
}

func readEntryHead(entries []byte, want eventType) (id, length uint64, rest []byte, err error) {
	if eventType(entries[0]) != want {
		return 0, 0, nil, fmt.Errorf("unknown table entry %d", entries[0])
	}
	var head [2]uint64
	rest, err = readVarints(entries[1:], head[:])
	return head[0], head[1], rest, err
}

// waits returns the result at the end of the generation.
func (t *waitTables) waits() []TraceWait {
	var waits []TraceWait
	resolved := map[stackID][]runtime.Frame{}
	for b := range t.blocks {
		if !slices.Contains(receiveReasons, string(t.strings[b.reason])) {
			continue
		}
		if resolved[b.stack] == nil {
			resolved[b.stack] = t.resolve(b.stack)
		}
		if stack := resolved[b.stack]; len(stack) > 0 {
			waits = append(waits, TraceWait{Goroutine: b.goroutine, Stack: stack})
		}
	}
	return waits
}

func (t *waitTables) resolve(id stackID) []runtime.Frame {
	var frames []runtime.Frame
	for encoded := t.stacks[id]; len(encoded) > 0; {
		var frame [frameFields]uint64
		encoded, _ = readVarints(encoded, frame[:]) // addStacks has read them before
		function, file := t.strings[stringID(frame[1])], t.strings[stringID(frame[2])]
		frames = append(frames, runtime.Frame{Function: string(function), File: string(file)})
	}
	slices.Reverse(frames)
	return frames
}
