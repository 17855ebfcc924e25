package message

import (
	"bytes"
	"reflect"
	"testing"
)

func TestScratchLendsEachByteOnce(t *testing.T) {
	var s Scratch
	defer s.Release()
	var lent [][]byte
	for i, size := range []int{1, 500, 0, 7, scratchBytes / 2, scratchBytes / 2, 2 * scratchBytes, 9} {
		b := s.Bytes(size)
		if len(b) != size || cap(b) != size {
			t.Fatalf("a request for %d bytes gets %d, with room for %d", size, len(b), cap(b))
		}
		copy(b, bytes.Repeat([]byte{byte(i)}, size))
		lent = append(lent, b)
	}
	for i, b := range lent {
		if bytes.Count(b, []byte{byte(i)}) != len(b) {
			t.Errorf("slice %d was overwritten", i)
		}
	}
}

func TestScratchLendsZeroItems(t *testing.T) {
	var s Scratch
	for range 10 {
		items := s.Items(100)
		if !reflect.DeepEqual(items, make([]Reply, 100)) {
			t.Fatal("the items are those of an earlier reply")
		}
		items[99] = OK
		s.Release()
	}
}

func TestSlowClientsHoldFewBlocks(t *testing.T) {
	clients := make([]Scratch, 3*maxBlocks)
	var held int64
	for i := range clients {
		defer clients[i].Release()
		if got := len(clients[i].Bytes(1000)); got != 1000 {
			t.Fatalf("client %d gets %d bytes", i, got)
		}
		if clients[i].block != nil {
			held++
		}
	}
	if held != maxBlocks {
		t.Errorf("the clients hold %d blocks, want %d", held, maxBlocks)
	}
}
