package diagnostic

import (
	"bytes"
	"runtime/pprof"
)

// GoroutineProfile returns the stacks of all goroutines, as text. Equal stacks appear once, with their count.
// It omits the arguments of functions and the profiler labels, because both can contain user data.
func GoroutineProfile() []byte {
	const withoutArguments = 1
	var profile bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&profile, withoutArguments) // a buffer returns no error

	var unlabelled []byte
	for line := range bytes.Lines(profile.Bytes()) {
		if !bytes.HasPrefix(line, []byte("# labels:")) {
			unlabelled = append(unlabelled, line...)
		}
	}
	return unlabelled
}
