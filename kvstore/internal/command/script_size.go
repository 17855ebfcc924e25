package command

import (
	"bytes"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file has what the scripts of a large request need: see package limits.

// smallWork limits the bytes that pass between the scripts of a small request and the store, if the
// request can be repeated as a large one. So a script that will outgrow the small limits anyway does not
// first spend a second in a slot for long scripts, and the time of its request with it.
const smallWork = 4 << 20

var errMuchWork = api.Errorf(api.CodeTooLarge, "the scripts move more than %d bytes, and have written nothing", smallWork)

// scriptWork is how much some scripts have done: their calls, and the bytes of arguments and replies.
type scriptWork struct{ calls, bytes int }

func (w scriptWork) plus(other scriptWork) scriptWork {
	return scriptWork{calls: w.calls + other.calls, bytes: w.bytes + other.bytes}
}

// Large reports whether the script belongs to a large request.
func (s *Script) Large() bool { return s.outer.request.Large }

// Limits returns the limits of the script's request.
func (s *Script) Limits() *limits.Request { return s.outer.limits }

// CountWork records a call of the script that has moved some bytes. After an error, the interpreter must
// end the script. The limit on calls ends an endless loop whose calls keep earning it time.
func (s *Script) CountWork(bytes int) error {
	s.work = s.work.plus(scriptWork{calls: 1, bytes: bytes})
	total := s.work.plus(s.outer.scripts.work)
	switch {
	case total.bytes > smallWork && s.outer.willGrow(errMuchWork):
		return errMuchWork
	case total.calls > limits.MaxItems && s.Large():
		return api.Errorf(api.CodeTooLarge, "the scripts make more than %d calls, and have written nothing: do less in one request", limits.MaxItems)
	default:
		return nil
	}
}

// referenceMark begins a [SourceReference]. No script in Lua begins with it.
const referenceMark = "\x00"

// SourceReference returns what a script of a large request may have in place of its source, if the command
// with an index has the same one. A MULTI with 10,000 calls of a script of 20 kB would otherwise take 200 MB.
func SourceReference(command int) []byte {
	return strconv.AppendInt([]byte(referenceMark), int64(command), 10)
}

// sourceOf returns the source of a command that runs a script. It follows a [SourceReference].
func (r *Request) sourceOf(a args) []byte {
	digits, isReference := bytes.CutPrefix(a[1], []byte(referenceMark))
	if !isReference || !r.Large {
		return a[1]
	}
	i, err := strconv.Atoi(string(digits))
	if err != nil || i < 0 || i >= len(r.Commands) || !Lookup(r.Commands[i][0]).Keys.Counted {
		return a[1] // the compiler refuses it
	}
	return r.Commands[i][1]
}
