package command

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"

// Proof reports whether the reply to a command, which is not an error, proves that the command has
// changed all its keys. A client with a cache needs that to tell its own writes from those of others.
type Proof func(message.Reply) bool

// These functions are the values of [Spec.Proof].

// noProof is for a read, and for a write whose reply leaves it open. It is right for any command. The
// client's cache then drops the keys.
func noProof(args) Proof { return func(reply) bool { return false } }

// provedByAny is for a command that writes its keys unless it fails.
func provedByAny(args) Proof { return func(reply) bool { return true } }

// provedByOne is for a command that replies with 1 if it has written.
func provedByOne(args) Proof { return func(r reply) bool { return r.Int == 1 } }

// provedByPositive is for a command that has written if it replies with a number above 0.
func provedByPositive(args) Proof { return func(r reply) bool { return r.Int > 0 } }

// provedByElements is for a command that replies with what it has removed: a value, or a list.
func provedByElements(args) Proof {
	return func(r reply) bool { return r.Kind == message.Bulk || len(r.Items) > 0 }
}

// provedByValue is for a command that replies with a value if it has written.
func provedByValue(args) Proof { return func(r reply) bool { return r.Kind == message.Bulk } }

// provedByCount is for a command whose arguments are keys, and that replies how many it has changed.
func provedByCount(a args) Proof {
	keys := int64(len(a) - 1)
	return func(r reply) bool { return r.Int == keys }
}

// setProof is for SET. With GET it does not reply whether it has written, and with a date in the past
// it need not store anything.
func setProof(a args) Proof {
	options := a[3:]
	if hasOption(options, "GET") || hasOption(options, "EXAT") || hasOption(options, "PXAT") {
		return noProof(a)
	}
	return func(r reply) bool { return r.Kind == message.Status }
}

// appendProof is for APPEND, which may leave the value as it is if there is nothing to append.
func appendProof(a args) Proof {
	if len(a[2]) == 0 {
		return noProof(a)
	}
	return provedByAny(a)
}
