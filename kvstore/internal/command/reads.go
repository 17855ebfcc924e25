package command

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Depth is how much of a key a command may read. If the key is in another partition, only that much is
// sent to the node that runs the command.
type Depth uint8

// The depths, from least to most. Their numbers are sent to other nodes, and so must not change.
const (
	// Blind reads nothing. It is for a key that is only written, as by a plain SET.
	Blind Depth = iota
	// Metadata is everything but the value: whether the key exists, and its type, size, expiry and
	// version. That is enough for EXISTS.
	Metadata
	// Whole is the metadata and the value, as GET needs them.
	Whole
)

// The following functions are the choices for [Spec.Reads]. Each returns how much a command with these
// arguments may read of its keys.

// ReadsValue is for a command that reads values, with [Tx.Get] or [Tx.Open]. It is correct for any
// command, but may send values between nodes that the command does not need.
func ReadsValue(args) Depth { return Whole }

// ReadsMetadata is for a command that needs no values, such as EXISTS. It may read only with
// [Tx.Metadata].
func ReadsMetadata(args) Depth { return Metadata }

// ReadsNothing is for a command that writes its keys without reading them, such as MSET.
func ReadsNothing(args) Depth { return Blind }

// setReads returns how much a SET reads. A plain one reads nothing, and the option GET needs the old
// value. Other options get the metadata, which NX, XX and KEEPTTL need.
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

// operationReads returns the [Spec.Reads] of one of the [Operations] of package api.
func operationReads(op api.Op) func(args) Depth {
	return func(a args) Depth {
		c, _ := message.Operation(a) // Request.Parse has reported any error
		return depthOf(op, &c)
	}
}

// hasOption reports whether a keyword such as "GET" is among the options, in upper or lower case.
func hasOption(options args, word string) bool {
	return slices.ContainsFunc(options, func(option []byte) bool { return Is(option, word) })
}

// willLoadTooMuch reports whether a batch of gets is sure to exceed [limits.Request.Loaded], so that it can be
// rejected before it has read a value. It does not check a long batch, for which a second lookup of each key
// would cost more than it saves.
func (tx *Tx) willLoadTooMuch() bool {
	r := tx.request
	isOther := func(a args) bool { return Lookup(a[0]).Op != api.OpGet }
	if !r.Operations || len(r.Commands) > limits.Small.Batch.Commands || slices.ContainsFunc(r.Commands, isOther) {
		return false
	}
	return tx.valueBytes() > tx.limits.Loaded
}

// valueBytes returns the total size of the values that the commands of the request read, judging by the
// metadata of their keys. It returns 0 if the commands do not show that, as those of a script.
func (tx *Tx) valueBytes() (total int) {
	if tx.request == nil || tx.request.HasScripts {
		return 0
	}
	seen := map[string]bool{}
	for _, a := range tx.request.Commands {
		spec := Lookup(a[0])
		if spec.Name == Select {
			return 0
		}
		if spec.FirstKey(a) == nil || spec.Reads(a) != Whole {
			continue
		}
		for key := range spec.KeysOf(a) {
			if seen[string(key)] {
				continue
			}
			seen[string(key)] = true
			item, _ := tx.load(&entry{key: appendKey(nil, tx.space, key)}, false) // an unreadable key counts as empty
			if !item.Expired(tx.now.Clock) {
				total += len(item.Data) + item.Unread
			}
		}
	}
	return total
}
