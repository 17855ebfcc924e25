package watch

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

var largeChange = api.Change{Key: []byte("large"), Value: bytes.Repeat([]byte("x"), sharedFrom), Version: "1.2"}

func TestAnEventInPartsIsItsJSON(t *testing.T) {
	changes := []api.Change{{Key: []byte("a\n<"), Value: []byte{0xff}, Version: "1.1", TTL: 5}, largeChange, {Key: []byte("b"), Deleted: true}}
	for count := range len(changes) + 1 {
		event := api.WatchEvent{Number: 7, Changes: changes[:count], Cursor: "cursor"}
		whole, err := api.Marshal(event)
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		if err := new(encoder).writeEvent(&got, event); err != nil || got.String() != fmt.Sprintf("id: cursor\ndata: %s\n\n", whole) {
			t.Errorf("with %d changes: %.300q, %v", count, got.String(), err)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

func TestWatchesShareTheJSONOfALargeChange(t *testing.T) {
	var e encoder
	shared := false
	slowClient := writerFunc(func(first []byte) {
		otherClient := writerFunc(func(second []byte) { shared = &first[0] == &second[0] })
		if err := e.writeChange(otherClient, largeChange); err != nil {
			t.Error(err)
		}
	})
	if err := e.writeChange(slowClient, largeChange); err != nil || !shared || len(e.sending) != 0 {
		t.Errorf("shared: %t, %d changes remain, %v", shared, len(e.sending), err)
	}
}
