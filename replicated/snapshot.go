package replicated

import (
	"bytes"
	"fmt"
	"io"
	"reflect"

	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

// lossError says that a snapshot does not bring the state back, and how to fix that.
type lossError struct {
	reason string
	// dropped is set if Restore has succeeded, but has left out a field of another version.
	dropped bool
}

func (e *lossError) Error() string { return e.reason }

func snapshot(app StateMachine, w io.Writer) (err error) {
	defer func() {
		if err != nil {
			err = &lossError{reason: fmt.Sprintf("StateMachine.Snapshot fails: %v: fix it", err)}
		}
	}()
	defer recovered("Snapshot", &err)
	return app.Snapshot(w)
}

// restore reads a snapshot into a new state machine.
func (p program[S]) restore(r io.Reader) (app S, err error) {
	defer func() {
		if err != nil {
			err = &lossError{reason: fmt.Sprintf("StateMachine.Restore fails: %v: make it read what Snapshot writes", err)}
		}
	}()
	defer recovered("Restore", &err)
	app = p.create()
	return app, app.Restore(r)
}

// complete returns an error if a restored state machine differs from the live one.
func complete(live, restored StateMachine) error {
	if err := statediff.Restored(live, restored); err != nil {
		return &lossError{reason: err.Error()}
	}
	return nil
}

func shapeOf(app StateMachine) uint64 { return statediff.Shape(reflect.TypeOf(app)) }

// sizeNoise is by how many bytes gob's snapshots of one state differ between processes.
const sizeNoise = 2

// understands returns an error if Restore seems to have dropped parts of a snapshot of size bytes,
// which a program with a state of another shape has written. Gob and JSON skip the fields that they
// do not know, and the next snapshot is then shorter.
func (p program[S]) understands(restored S, size int, shape uint64) error {
	if p.lenient || shape == shapeOf(restored) {
		return nil
	}
	again := newChecksum()
	if err := snapshot(restored, again); err != nil {
		return err
	}
	if n := int(again.size); n == size || n >= size-sizeNoise && statediff.Find(restored, p.create()) != "" {
		return nil
	}
	return &lossError{reason: "StateMachine.Restore drops parts of the snapshot of another node: run the same version on all nodes"}
}

// try writes a snapshot to an empty buffer, and returns an error unless it restores the state.
func (p program[S]) try(app S, b *bytes.Buffer) error {
	if err := snapshot(app, b); err != nil {
		return err
	}
	restored, err := p.restore(bytes.NewReader(b.Bytes()))
	if err != nil {
		return err
	}
	return complete(app, restored)
}
