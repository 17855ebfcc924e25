package command

import (
	"bytes"
	"strconv"
)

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
