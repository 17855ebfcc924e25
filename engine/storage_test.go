package engine

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// fakeStorage has the same checkpoint for every partition. Its other methods
// panic.
type fakeStorage struct{ Storage }

var fakeCheckpoint = Checkpoint{Position: partition.Position{Epoch: 1, LSN: 10}, Sum: Sum{Count: 10}}

func (fakeStorage) Checkpoint(uint32) (Checkpoint, bool) { return fakeCheckpoint, true }

var errInvalid = errors.New("not an entry")

// Check accepts short entries that begin with "e".
func (fakeStorage) Check(entry []byte) error {
	switch {
	case len(entry) > 0 && entry[0] != 'e':
		return errInvalid
	case len(entry) > 10:
		return ErrTooLarge
	default:
		return nil
	}
}

func (fakeStorage) DamagedPartitions() map[uint32]error { return nil }
