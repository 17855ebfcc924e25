//go:build !linux

package loop

import (
	"net"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// loop exists only on Linux.
type loop struct{}

func newLoop() (*loop, error) { return nil, nil }

func (*loop) run()  {}
func (*loop) stop() {}

func (*loop) take(net.Conn) (net.Conn, func(func(*task.Task))) { return nil, nil }
