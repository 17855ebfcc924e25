package binaryconn

import (
	"math"
	"math/bits"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
)

// Options say how a node executes a request.
type Options struct {
	// Timeout is how long the caller waits.
	Timeout time.Duration
	// NoForward rejects the request if the node is not the primary.
	NoForward bool
	// Pipelined asks the node to report when the request has its position in the log. It need not
	// write the log before [Conn.EndPipeline].
	Pipelined bool
	// ExplainAfter, if set, asks for [Incoming.Explain] if the request takes that long. It is rounded down to a
	// power of two of microseconds.
	ExplainAfter time.Duration

	// The other fields are not sent. Quota, if set, counts the response from its arrival until the caller takes
	// it. MayDrop lets the connection drop a response that does not fit, unless the node has reported its position.
	Quota   *admission.Quota
	MayDrop bool
}

const (
	flagNoForward = 1 << iota
	flagPipelined
)

// The other bits of the flags have the number of binary digits of [Options.ExplainAfter] in microseconds.
const (
	explainShift     = 2
	maxExplainDigits = 31
)

// optionsBytes is the size of encoded options: the flags, and the timeout in milliseconds.
const optionsBytes = 1 + 4

func appendOptions(b []byte, o Options) []byte {
	var flags byte
	if o.NoForward {
		flags |= flagNoForward
	}
	if o.Pipelined {
		flags |= flagPipelined
	}
	if o.ExplainAfter > 0 {
		digits := bits.Len64(uint64(o.ExplainAfter.Microseconds()))
		flags |= byte(min(max(digits, 1), maxExplainDigits)) << explainShift
	}
	millis := min(max(1, o.Timeout.Milliseconds()), math.MaxUint32)
	b = append(b, flags)
	return le.AppendUint32(b, uint32(millis))
}

func decodeOptions(b []byte) Options {
	o := Options{
		NoForward: b[0]&flagNoForward != 0,
		Pipelined: b[0]&flagPipelined != 0,
		Timeout:   time.Duration(le.Uint32(b[1:])) * time.Millisecond,
	}
	if digits := b[0] >> explainShift & maxExplainDigits; digits > 0 {
		o.ExplainAfter = time.Microsecond << (digits - 1)
	}
	return o
}
