package spawned

import (
	"go/token"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// stack is the call stack of a goroutine.
type stack struct {
	// frames has the outermost function first. It is never empty.
	frames []runtime.Frame
	// complete is false if the runtime has cut off the outer functions of a deep stack.
	complete bool
	// parked is true if the goroutine waits for a channel, a lock, a timer, the network or a
	// signal. One in a system call is not parked, because it may be writing a file.
	parked bool
}

// entry returns the function in which the goroutine began.
func (s stack) entry() string { return s.frames[0].Function }

// equal reports whether two goroutines are at the same lines of the same functions.
func (s stack) equal(other stack) bool {
	samePlace := func(a, b runtime.Frame) bool { return a.Line == b.Line && a.Function == b.Function }
	return slices.EqualFunc(s.frames, other.frames, samePlace)
}

// literal matches what the compiler appends to the name of a function to name a function literal in it.
var literal = regexp.MustCompile(`(\.func\d+|\.gowrap\d+|\.\d+)+$`)

// beganInExported reports whether the entry is an exported function or method, such as
// "io.Copy", or a function literal in one, such as "sync.(*WaitGroup).Go.func1".
func (s stack) beganInExported() (exported, inLiteral bool) {
	outer := literal.ReplaceAllString(s.entry(), "")
	inLiteral = outer != s.entry()
	outer = strings.TrimSuffix(outer, "[...]") // of a generic function
	name := outer[strings.LastIndex(outer, ".")+1:]
	return token.IsExported(name), inLiteral
}
