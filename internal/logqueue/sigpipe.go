package logqueue

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// Go ends a program that writes to a broken pipe on stdout or stderr, unless a channel receives
// SIGPIPE. A queue registers this channel only while it writes. At other times, the program
// handles the signal as it would without a node.
var sigpipe = struct {
	mu sync.Mutex
	// writers counts the queues that are writing.
	writers int
	// signals is never read.
	signals chan os.Signal
}{signals: make(chan os.Signal, 1)}

// The first call of [signal.Notify] starts a goroutine that never ends. It must not start in a
// bubble of testing/synctest, which would wait for it.
func init() {
	holdSIGPIPE()
	releaseSIGPIPE()
}

// holdSIGPIPE makes writes to a broken pipe return an error, until releaseSIGPIPE.
func holdSIGPIPE() {
	sigpipe.mu.Lock()
	defer sigpipe.mu.Unlock()
	sigpipe.writers++
	if !signal.Ignored(syscall.SIGPIPE) { // Notify would undo the program's call of Ignore
		signal.Notify(sigpipe.signals, syscall.SIGPIPE)
	}
}

func releaseSIGPIPE() {
	sigpipe.mu.Lock()
	defer sigpipe.mu.Unlock()
	sigpipe.writers--
	if sigpipe.writers == 0 {
		signal.Stop(sigpipe.signals)
	}
}
