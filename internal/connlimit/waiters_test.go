package connlimit_test

import (
	"net"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
)

func TestWaitersLeaveThePortToOthers(t *testing.T) {
	const portLimit, waiterLimit = 8, 24
	port := connlimit.New(portLimit)
	var waiters connlimit.Waiters
	var ends []func()
	for i := range waiterLimit {
		if !port.MakeRoom() || port.Crowded() {
			t.Fatalf("%d waiters fill the port", i)
		}
		conn := port.Add(new(net.TCPConn))
		conn.SetBusy()
		end, ok := waiters.Begin(conn, waiterLimit)
		if !ok {
			t.Fatalf("waiter %d is refused", i+1)
		}
		ends = append(ends, end)
	}
	if _, ok := waiters.Begin(nil, waiterLimit); ok {
		t.Error("one waiter too many is accepted")
	}

	for _, end := range ends {
		end()
	}
	if port.MakeRoom() || !port.Crowded() {
		t.Error("after their waits, the busy connections do not count")
	}
	if _, ok := waiters.Begin(nil, waiterLimit); !ok {
		t.Error("a waiter is refused after the others have left")
	}
}
