package command

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"

// Proof reports whether the reply to a command proves that the command has changed all its keys. The
// reply is not an error. For example, 1 from SETNX proves it, and 0 does not.
//
// Client-side caching needs this for CLIENT TRACKING with NOLOOP, where a client wants no
// invalidations for its own writes. The node may drop an invalidation only if it is sure that this
// client has caused it.
type Proof func(message.Reply) bool

// The following functions are the choices for [Spec.Proof]. Each returns the [Proof] for a command
// with these arguments.

// NoProof is for a command that only reads, or whose reply does not show whether it has written, such
// as LTRIM. It is correct for any command. At worst, a client that caches the key gets an invalidation
// for its own write, and reads the key again.
func NoProof(args) Proof { return func(reply) bool { return false } }

// ProvedByAny is for a command that writes its keys unless it fails, such as INCR. Any reply proves
// the write.
func ProvedByAny(args) Proof { return func(reply) bool { return true } }

// ProvedByOne is for a command that replies with 1 if it has written, such as SETNX.
func ProvedByOne(args) Proof { return func(r reply) bool { return r.Int == 1 } }

// ProvedByPositive is for a command that has written if it replies with a number above 0, such as
// SADD.
func ProvedByPositive(args) Proof { return func(r reply) bool { return r.Int > 0 } }

// ProvedByElements is for a command that replies with what it has removed, such as LPOP. A value, or a
// list that is not empty, proves the write.
func ProvedByElements(args) Proof {
	return func(r reply) bool { return r.Kind == message.Bulk || len(r.Items) > 0 }
}

// ProvedByValue is for a command that replies with a value only if it has written, such as GETDEL.
func ProvedByValue(args) Proof { return func(r reply) bool { return r.Kind == message.Bulk } }

// ProvedByCount is for a command whose arguments are all keys, and that replies how many it has
// changed, such as DEL. The reply is a proof only if it counts all of them.
func ProvedByCount(a args) Proof {
	keys := int64(len(a) - 1)
	return func(r reply) bool { return r.Int == keys }
}

// setProof is for SET, whose OK proves the write, with two exceptions. With GET, the reply is the old
// value, whether or not SET has written. With EXAT or PXAT, the time may have passed, and SET then
// stores nothing.
func setProof(a args) Proof {
	options := a[3:]
	if hasOption(options, "GET") || hasOption(options, "EXAT") || hasOption(options, "PXAT") {
		return NoProof(a)
	}
	return func(r reply) bool { return r.Kind == message.Status }
}
