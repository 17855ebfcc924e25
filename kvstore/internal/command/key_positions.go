package command

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Keys says which arguments of a command are keys. The name of the command has position 0.
type Keys struct {
	// First and Last are the positions of the first and the last key, and Step is the distance between
	// two keys, as in the reply to COMMAND. A negative Last counts from the end. So MSET has 1, -1 and
	// 2. First is 0 if no key has a fixed position.
	First, Last, Step int
	// Apart is set if the command does the same for each key, and replies with a list or a sum, as
	// MGET and DEL do. If it is too large for one request, the router can then run it on a few keys at
	// a time, and join the replies.
	Apart bool
	// Counted is set for a command that runs a script, as in "EVAL source 2 a b arg". Position 2 has
	// the number of keys, and they follow it. The other fields are then not used.
	Counted bool
	// CountAt is the position of an argument that says how many keys follow it, or 0 if there is none.
	// It is 2 for "ZUNIONSTORE dest 2 a b", where First and Last cover dest.
	CountAt int
	// Streams finds the keys that are the first half of the arguments after STREAMS, as in "XREAD
	// STREAMS a b 0 0". It is nil for other commands.
	Streams interface {
		Find(message.Args) message.Args
	}
}

// The values of [Spec.Keys] that most commands have.
var (
	oneKey   = Keys{First: 1, Last: 1, Step: 1}
	twoKeys  = Keys{First: 1, Last: 2, Step: 1}
	eachKey  = Keys{First: 1, Last: -1, Step: 1, Apart: true}
	keyPairs = Keys{First: 1, Last: -1, Step: 2}
	counted  = Keys{Counted: true}
)

// KeysOf yields the arguments that are keys. The caller has checked the number of arguments with
// [Spec.Takes].
func (s *Spec) KeysOf(args message.Args) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if s.Keys.Counted {
			eachCounted(args, yield)
			return
		}
		last := min(s.Keys.Last, len(args)-1) // XINFO HELP has no key, unlike XINFO STREAM
		if last < 0 {
			last += len(args)
		}
		for i := s.Keys.First; i > 0 && i <= last; i += s.Keys.Step {
			if !yield(args[i]) {
				return
			}
		}
		for _, key := range s.Keys.movable(args) {
			if !yield(key) {
				return
			}
		}
	}
}

// FirstKey returns the first key of a command, or nil if it has none, as in "EVAL source 0".
func (s *Spec) FirstKey(a args) []byte {
	for key := range s.KeysOf(a) {
		return key
	}
	return nil
}

// Movable reports whether the positions of some keys depend on the other arguments, as with EVAL or
// XREAD. Redis calls this "movablekeys".
func (k Keys) Movable() bool { return k.Counted || k.CountAt > 0 || k.Streams != nil }

// movable returns the keys that [Keys.CountAt] or [Keys.Streams] describes. It returns none if the
// arguments are invalid: the command reports that when it runs.
func (k Keys) movable(a args) args {
	if k.Streams != nil {
		return k.Streams.Find(a)
	}
	if k.CountAt == 0 {
		return nil
	}
	rest := a[k.CountAt+1:]
	count, err := Integer(a[k.CountAt])
	if err != nil || count < 0 || count > int64(len(rest)) {
		return nil
	}
	return rest[:count]
}

// countedKeys returns the keys of a command of the form "EVAL source numkeys key... arg...", or an
// error if numkeys is invalid.
func countedKeys(a args) (args, error) {
	n, err := Integer(a[2])
	switch {
	case err != nil:
		return nil, err
	case n < 0:
		return nil, reject("Number of keys can't be negative")
	case n > int64(len(a)-3):
		return nil, reject("Number of keys can't be greater than number of args")
	default:
		return a[3 : 3+n], nil
	}
}

// eachCounted yields the keys of a command such as EVAL, except for empty ones. An empty key is
// invalid in this store, but some clients pass one as a placeholder that their script does not use.
func eachCounted(a args, yield func([]byte) bool) {
	keys, _ := countedKeys(a) // eval reports the error when the command runs
	for _, key := range keys {
		if len(key) > 0 && !yield(key) {
			return
		}
	}
}
