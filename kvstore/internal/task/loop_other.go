//go:build !linux

package task

import (
	"net"
)

// loop exists only on Linux.
type loop struct{}

func newLoop() (*loop, error) { return nil, nil }

func (*loop) run()  {}
func (*loop) stop() {}

func (*loop) take(net.Conn) (net.Conn, func(func(*Task))) { return nil, nil }

func tryWriteParts(net.Conn, [][]byte) int { return 0 }
