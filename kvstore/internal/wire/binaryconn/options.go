package binaryconn

import (
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/admission"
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

	// The other fields are not sent. Quota, if set, counts the response from its arrival until the caller takes
	// it. MayDrop lets the connection drop a response that does not fit, unless the node has reported its position.
	Quota   *admission.Quota
	MayDrop bool
}

const (
	flagNoForward = 1 << iota
	flagPipelined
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
	millis := min(max(1, o.Timeout.Milliseconds()), math.MaxUint32)
	b = append(b, flags)
	return le.AppendUint32(b, uint32(millis))
}

func decodeOptions(b []byte) Options {
	return Options{
		NoForward: b[0]&flagNoForward != 0,
		Pipelined: b[0]&flagPipelined != 0,
		Timeout:   time.Duration(le.Uint32(b[1:])) * time.Millisecond,
	}
}
