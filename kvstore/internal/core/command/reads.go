package command

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Depth is how much of a key a request may read.
type Depth uint8

// The depths. Their numbers are sent to other nodes.
const (
	// Blind is for a key that is only written.
	Blind Depth = iota
	// Metadata is everything but the value.
	Metadata
	// Whole includes the value.
	Whole
)

// These functions are the values of [Spec.Reads].

// readsValue is for a command that calls [Tx.Get]. It is right for any command, but costs the most.
func readsValue(args) Depth { return Whole }

// readsMetadata is for a command that calls only [Tx.Metadata].
func readsMetadata(args) Depth { return Metadata }

// readsNothing is for a command that only writes.
func readsNothing(args) Depth { return Blind }

// setReads is for SET, which reads only for its options.
func setReads(a args) Depth {
	options := a[3:]
	switch {
	case len(options) == 0:
		return Blind
	case hasOption(options, "GET"):
		return Whole
	default:
		return Metadata
	}
}

// operationReads is for an operation of package api.
func operationReads(op api.Op) func(args) Depth {
	return func(a args) Depth {
		c, _ := message.Operation(a) // it was checked
		return depthOf(op, &c)
	}
}

// hasOption reports whether a word is among the options, in any case.
func hasOption(options args, word string) bool {
	return slices.ContainsFunc(options, func(option []byte) bool { return Is(option, word) })
}
