package replicated

import (
	"os"
	"reflect"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/engine"
)

func TestFootprintSortsTheFiles(t *testing.T) {
	a := &machines[StateMachine]{dir: t.TempDir()}
	for name, size := range map[string]int{a.file(0): 100, a.file(0) + newSuffix: 50, a.file(12): 20, a.file(12) + loadSuffix: 3} {
		if err := os.WriteFile(name, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := engine.Footprint{Replicas: map[int]int64{0: 100}, Copies: 23, Reclaimable: 50}
	if got, known := a.Footprint(); !known || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, known %t, want %+v", got, known, want)
	}
}
