package execute

import (
	"strconv"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func TestMissesOfReadsDoNotDisplaceAWatchedKey(t *testing.T) {
	var a Absences
	key := []byte("watched")
	number := a.of(key, true)
	for i := range 2*maxFetched + 1 {
		a.of([]byte(strconv.Itoa(i)), false)
	}
	if got := a.of(key, false); got != number {
		t.Errorf("the number has changed from %d to %d", number, got)
	}
	a.end([]effect.Effect{{Kind: effect.Set, Key: key}})
	if a.of(key, true) == number {
		t.Error("the key has its old number after it was set")
	}
}
