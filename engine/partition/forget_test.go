package partition

import (
	"runtime"
	"testing"
	"weak"
)

func TestForgottenLargeEntryLeavesMemory(t *testing.T) {
	var h history
	h.append(Entry{Epoch: 1, LSN: 1, Data: make([]byte, lingerBytes+1)})
	h.append(Entry{Epoch: 1, LSN: 2, Data: []byte("stays")})
	large := weak.Make(&h.tail[0].Data[0])
	h.forget(1)
	runtime.GC()
	if large.Value() != nil {
		t.Error("the tail still refers to the large entry")
	}
	if left, _ := h.entries(2, 100); len(left) != 1 || string(left[0].Data) != "stays" {
		t.Errorf("the tail is %v", left)
	}
}
