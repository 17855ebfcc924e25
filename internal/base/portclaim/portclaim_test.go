package portclaim

import (
	"runtime"
	"testing"
)

func TestAPortIsTakenOnce(t *testing.T) {
	port := 10_000
	for !Take(port) {
		port++
		if port == 32_000 {
			t.Fatal("no port can be taken")
		}
	}
	runtime.GC()
	if Take(port) {
		t.Errorf("port %d was taken twice", port)
	}
}
