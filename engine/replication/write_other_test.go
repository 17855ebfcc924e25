//go:build !linux

package replication

// promptRounds is the number of frames that a flusher takes. It cannot write on this system, so it
// leaves its first frame to the sender's goroutine.
const promptRounds = 1
