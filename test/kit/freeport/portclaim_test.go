package freeport

import (
	"runtime"
	"testing"
)

func TestAPortIsTakenOnce(t *testing.T) {
	port := 10_000
	for !Claim(port) {
		port++
		if port == 32_000 {
			t.Fatal("no port can be taken")
		}
	}
	runtime.GC()
	if Claim(port) {
		t.Errorf("port %d was taken twice", port)
	}
}
