package check

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrIncomplete is returned for a history whose end is missing. Operations that
// it does not show may have had effects.
var ErrIncomplete = errors.New("the history is not complete")

// maxLine is the maximum length of a line. Values are smaller than 1 MiB, and
// JSON can make them six times as long.
const maxLine = 64 << 20

// ReadHistory returns the operations of a complete history, in the order of their
// calls.
func ReadHistory(in io.Reader) ([]Operation, error) {
	var ops []Operation
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 0, 1<<16), maxLine)
	end := -1
	for n := 1; scanner.Scan(); n++ {
		if end >= 0 {
			return nil, fmt.Errorf("line %d: there is data after the end", n)
		}
		var l line
		dec := json.NewDecoder(bytes.NewReader(scanner.Bytes()))
		dec.DisallowUnknownFields()
		if err := dec.Decode(&l); err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		if l.End != nil {
			end = *l.End
			continue
		}
		o, err := l.operation()
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		ops = append(ops, o)
	}
	if err := scanner.Err(); err != nil {
		return nil, err
	}
	if end != len(ops) {
		return nil, fmt.Errorf("%w: %d operations are there, the end says %d", ErrIncomplete, len(ops), end)
	}
	byCall(ops)
	return ops, nil
}

// ReadHistoryFile returns the operations of a history file.
func ReadHistoryFile(path string) ([]Operation, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	ops, err := ReadHistory(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return ops, nil
}

// WriteHistoryFile writes a history file in the format of [Recorder].
func WriteHistoryFile(path string, ops []Operation) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	r := NewRecorder(f)
	for i := range ops {
		r.Add(&ops[i])
	}
	return errors.Join(r.Close(), f.Close())
}
