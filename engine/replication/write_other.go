//go:build !linux

package replication

import "net"

// promptWriter takes no bytes on this system, so that the sender's goroutine writes
// everything.
type promptWriter struct{}

func newPromptWriter(net.Conn) *promptWriter { return &promptWriter{} }

func (*promptWriter) write([]byte) int { return 0 }
