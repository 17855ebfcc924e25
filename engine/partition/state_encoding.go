package partition

import (
	"encoding/binary"
	"fmt"
)

// stateVersion is the version of the encoding of a partition's state in the
// log. The encoding is the version, the promise and the incarnation. Package protocol says
// how to change it.
const stateVersion = 1

// Encode returns the state as the log keeps it.
func (s State) Encode() []byte {
	b := make([]byte, 0, 17)
	b = append(b, stateVersion)
	b = binary.LittleEndian.AppendUint64(b, s.Promise)
	return binary.LittleEndian.AppendUint64(b, s.Incarnation)
}

// DecodeState is the counterpart of [State.Encode].
func DecodeState(b []byte) (State, error) {
	if len(b) != 17 || b[0] != stateVersion {
		return State{}, fmt.Errorf("state of %d bytes in an unknown format; was the log written by a newer version?", len(b))
	}
	return State{
		Promise:     binary.LittleEndian.Uint64(b[1:]),
		Incarnation: binary.LittleEndian.Uint64(b[9:]),
	}, nil
}
