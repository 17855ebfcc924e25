package command

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Keys are the positions of the keys among the arguments. A negative Last counts from the end.
type Keys struct {
	First, Last, Step int
	// Apart is set if the command does the same for each key, and replies with a list or a sum.
	// It can then be divided among partitions.
	Apart bool
	// Counted is set for a script. Its keys follow their number instead, which is the second argument.
	Counted bool
	// CountAt is the position of the number of further keys, which follow it, in another command. It may be 0.
	CountAt int
	// Streams is set if the keys are the first half of the arguments after the word STREAMS.
	Streams bool
}

// The arguments of most commands.
var (
	oneKey   = Keys{First: 1, Last: 1, Step: 1}
	twoKeys  = Keys{First: 1, Last: 2, Step: 1}
	eachKey  = Keys{First: 1, Last: -1, Step: 1, Apart: true}
	keyPairs = Keys{First: 1, Last: -1, Step: 2}
	counted  = Keys{Counted: true}
)

// The keys of the commands that take several.
var (
	allKeys          = Keys{First: 1, Last: -1, Step: 1}
	keysThenTimeout  = Keys{First: 1, Last: -2, Step: 1}
	countFirst       = Keys{CountAt: 1}
	timeoutThenCount = Keys{CountAt: 2}
	keyThenCount     = Keys{First: 1, Last: 1, Step: 1, CountAt: 2}
	afterStreams     = Keys{Streams: true}
	afterSubcommand  = Keys{First: 2, Last: 2, Step: 1}
)

// KeysOf returns the keys among the arguments, whose number the command must take.
func (s *Spec) KeysOf(args message.Args) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if s.Keys.Counted {
			eachCounted(args, yield)
			return
		}
		last := min(s.Keys.Last, len(args)-1) // a subcommand may lack its key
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

// FirstKey returns the first key of a command, or nil if it has none, as a script may.
func (s *Spec) FirstKey(a args) []byte {
	for key := range s.KeysOf(a) {
		return key
	}
	return nil
}

// Movable reports whether the positions of some keys depend on the arguments.
func (k Keys) Movable() bool { return k.Counted || k.CountAt > 0 || k.Streams }

// movable returns the keys of CountAt and Streams. It returns none for arguments that the command refuses.
func (k Keys) movable(a args) args {
	if k.Streams {
		read, _ := datatype.ParseRead(a, 0)
		return read.Keys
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

// countedKeys returns the keys of a script, which follow their number.
func countedKeys(a args) (args, error) {
	n, err := Integer(a[2])
	switch {
	case err != nil:
		return nil, err
	case n < 0:
		return nil, refuse("Number of keys can't be negative")
	case n > int64(len(a)-3):
		return nil, refuse("Number of keys can't be greater than number of args")
	default:
		return a[3 : 3+n], nil
	}
}

// eachCounted yields the keys of a script. Clients pass empty ones for those that it does not use.
func eachCounted(a args, yield func([]byte) bool) {
	keys, _ := countedKeys(a) // the command reports the error
	for _, key := range keys {
		if len(key) > 0 && !yield(key) {
			return
		}
	}
}
