package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func TestACopyOfSomeWritesDoesNotMakeOverwritesTakeMemory(t *testing.T) {
	var o overlay
	set := func(key, value string) (grown int64) {
		grown, _ = o.add(partition.Position{Epoch: 1, LSN: 1}, 1, []effect.Effect{{Kind: effect.Set, Key: []byte(key), Value: []byte(value)}})
		return grown
	}
	set("a2", "old")
	o.freeze(time.Now())
	for _, key := range []string{"a2", "b", "a1"} {
		set(key, "new")
	}
	writes, _ := o.copied("a")
	if grown := set("a1", "end") + set("b", "end"); grown != 0 {
		t.Errorf("two overwrites take %d bytes", grown)
	}

	var got []string
	recent := recentWrites{lists: writes.withPrefix("a", "")}
	for e := recent.next(); e.Key != nil; e = recent.next() {
		got = append(got, fmt.Sprintf("%s=%s", e.Key, e.Data))
	}
	if want := "[a1=new a2=new]"; fmt.Sprint(got) != want {
		t.Errorf("the copy has %v, want %s", got, want)
	}
}
