package bulk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// listInPieces returns the head and the pages of a list. Each element consists of its position.
func listInPieces(key string, length, elementBytes int) []Record {
	list := collection.List{Collection: collection.New(valuetype.List)}
	for i := range length {
		list.Insert(i, bytes.Repeat([]byte{byte(i)}, elementBytes))
	}
	changes := list.Flush(func() uint64 { return 7 })
	pieces := []Record{{Key: key, Piece: &Piece{Type: valuetype.List, Piece: api.Piece{Data: changes.Head}}}}
	for _, page := range changes.Pages {
		piece := api.Piece{Generation: page.ID.Generation, Number: page.ID.Number, Data: page.Data}
		pieces = append(pieces, Record{Key: key, Piece: &Piece{Piece: piece}})
	}
	return pieces
}

// sequenceOf returns some records, and then an error unless that is nil.
func sequenceOf(records []Record, end error) Records {
	return func(yield func(Record, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
		if end != nil {
			yield(Record{}, end)
		}
	}
}

func TestAssembleTakesMorePagesThanItsMemoryInAnyOrder(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	const length = 100
	pieces := listInPieces("k", length, 2*scratchMemory/length)
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(pieces), func(i, j int) { pieces[i], pieces[j] = pieces[j], pieces[i] })
	position := 0
	for r, err := range Assemble(sequenceOf(pieces, nil)) {
		if err != nil || r.Part.Offset != position || r.Part.Elements[0][0][0] != byte(position) {
			t.Fatalf("at %d: %v", position, err)
		}
		position += len(r.Part.Elements)
		if files, _ := os.ReadDir(dir); len(files) > 0 {
			t.Fatalf("a killed process would leave %v", files)
		}
	}
	if position != length {
		t.Errorf("%d elements", position)
	}
}

func TestAssembleNamesACollectionThatLacksAPageBeforeItsElements(t *testing.T) {
	const length = 3 * partElements
	pieces := listInPieces("k", length, 1)
	var records []Record
	for r, err := range Assemble(sequenceOf(slices.Delete(pieces, 1, 2), nil)) {
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, r)
	}
	if got, want := records[0].Note(), `key "k": the list has lost 32 of its 3000 elements`; got != want {
		t.Errorf("the first record has the note %q, want %q", got, want)
	}
	if last := records[len(records)-1].Part; !last.IsLast() || last.Length != length-32 {
		t.Errorf("the last part begins at %d of %d elements", last.Offset, last.Length)
	}
}

func TestNewerSnapshotBringsTheCollectionsThatWereWaiting(t *testing.T) {
	first := slices.Concat([]Record{{Key: "a"}}, listInPieces("b", 200, 1)[:1], listInPieces("c", 200, 1)[:1], []Record{{Key: "d"}})
	second := slices.Concat([]Record{{Key: "a"}}, listInPieces("b", 200, 1), []Record{{Key: "c"}, {Key: "d"}, {Key: "e"}})
	done := progress{waiting: map[string]bool{}}
	keys := ""
	for _, snapshot := range []Records{sequenceOf(first, api.ErrSnapshotGone), sequenceOf(second, nil)} {
		for r, err := range Assemble(done.remaining(snapshot)) {
			if err != nil && !errors.Is(err, api.ErrSnapshotGone) {
				t.Fatal(err)
			}
			keys += r.Key
		}
	}
	if keys != "adceb" {
		t.Errorf("the keys are %q", keys)
	}
}
