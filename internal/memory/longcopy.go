package memory

import "slices"

// This file copies megabytes without stopping the other goroutines.
//
// Go cannot interrupt the built-in copy and append. The garbage collector must interrupt each goroutine
// to end a cycle, and all that allocate memory wait for that end. So one long copy can stop the whole
// process, for example for a quarter of a second while the system maps 64 MiB of new memory.

// stepBytes is how much is copied without a chance for an interruption.
const stepBytes = 256 << 10

// AppendLong is like append(dst, src...), but the scheduler can interrupt it. That also holds for a loop that
// builds a long result from short sources.
func AppendLong[T ~string | ~[]byte](dst []byte, src T) []byte {
	if len(dst)+len(src) > stepBytes {
		return appendInSteps(dst, src)
	}
	return append(dst, src...)
}

func appendInSteps[T ~string | ~[]byte](dst []byte, src T) []byte {
	dst = GrowLong(dst, len(src))
	for len(src) > 0 {
		step := src[:min(stepBytes, len(src))]
		dst = append(dst, step...)
		src = src[len(step):]
		allowInterruption()
	}
	return dst
}

// GrowLong is like [slices.Grow], but the scheduler can interrupt it.
func GrowLong(b []byte, n int) []byte {
	if n <= cap(b)-len(b) || len(b)+n <= stepBytes {
		return slices.Grow(b, n)
	}
	// The spare quarter keeps many small additions from copying everything each time.
	grown := make([]byte, 0, len(b)+n+len(b)/4)
	return AppendLong(grown, b)
}

// allowInterruption lets the scheduler interrupt the goroutine, if it wants to. A function checks for
// that when it begins, unless it is inlined or calls no other.
//
//go:noinline
func allowInterruption() { doNothing() }

//go:noinline
func doNothing() {}
