package freeport

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"
)

func TestNothingListensOnAnAddressWhileProcessesStart(t *testing.T) {
	program, err := exec.LookPath("true")
	if err != nil {
		t.Skip("true is not installed")
	}
	var starters sync.WaitGroup
	defer starters.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, program).Run() // only the fork matters
			}
		})
	}
	for range 500 {
		addr := Addr(t)
		if conn, err := net.Dial("tcp", addr); err == nil {
			_ = conn.Close()
			t.Fatalf("%s accepts connections", addr)
		}
	}
}
