package replicatedreader

import (
	"encoding/binary"
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/varint"
)

// entry is a logged command, in one of two versions. Release 0.1.0 wrote the first:
//
//	1 | time | key | ID | data
//	2 | time | key | ID | verdict (1) | digest (8) | answer | state | data
//
// The time is an unsigned varint. Key, ID, answer and state begin with their length as one.
type entry struct {
	// clock is the time of the command in milliseconds.
	clock uint64
	// request has no ID unless the command came from UpdateOnce.
	request request
	verdict verdict
	// digest is the xxHash of eight zero bytes and the primary's answer.
	digest uint64
	// state, if not empty, is eight bytes and a snapshot of the primary's state after the command.
	state []byte
	data  []byte
}

// verdict is what happened when the primary executed a command.
type verdict uint8

const (
	// undecided is an entry of version 1. Every replica executed it, unless it was a retry.
	undecided verdict = iota
	// accepted commands were executed by every replica, with the same answer.
	accepted
	// rejected commands were executed by no replica.
	rejected
	// retried commands repeat an earlier request, and were executed by no replica.
	retried
	// rejectedUnchecked commands were executed by every replica, because Apply may have changed
	// the state before it returned its error.
	rejectedUnchecked
)

const (
	versionWithoutOutcome = 1
	versionWithOutcome    = 2
	// outcomeBytes is the size of the verdict and the digest.
	outcomeBytes = 1 + 8
	// statePrefixBytes is what precedes the snapshot in entry.state.
	statePrefixBytes = 8
)

var errEntry = errors.New("it is not a command of package replicated")

// decodeEntry returns an entry whose slices point into b, which is not empty.
func decodeEntry(b []byte) (e entry, err error) {
	r := varint.Reader{Rest: b[1:]}
	e.clock = r.Number()
	e.request.Key = string(r.Bytes())
	e.request.ID = string(r.Bytes())
	switch {
	case b[0] == versionWithoutOutcome:
	case b[0] == versionWithOutcome && len(r.Rest) >= outcomeBytes:
		e.verdict = verdict(r.Rest[0])
		e.digest = binary.LittleEndian.Uint64(r.Rest[1:])
		r.Rest = r.Rest[outcomeBytes:]
		r.Bytes() // the answer
		e.state = r.Bytes()
	default:
		return e, errEntry
	}
	if r.Failed || e.verdict > rejectedUnchecked {
		return e, errEntry
	}
	e.data = r.Rest
	return e, nil
}
