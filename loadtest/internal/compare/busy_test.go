package compare

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

func TestBusyKeysAreOnTheOtherNodes(t *testing.T) {
	const slots = 16384
	r := routes{addrs: []string{"a", "b", "c"}}
	for slot := range slots {
		r.bySlot = append(r.bySlot, uint8(slot*len(r.addrs)/slots))
	}
	keys, err := newBusyKeys(r, "b")
	if err != nil {
		t.Fatal(err)
	}
	if first, distant := r.addrs[r.of(keys.first)], r.addrs[r.of(keys.distant)]; first != "a" || distant != "c" {
		t.Errorf("the primaries of %+v are %s and %s", keys, first, distant)
	}
	if keys.first == keys.neighbor || clusterkit.Slot(keys.first) != clusterkit.Slot(keys.neighbor) {
		t.Errorf("%s and %s are not two keys of one slot", keys.first, keys.neighbor)
	}
	_, err = newBusyKeys(routes{addrs: []string{"a", "b"}}, "b")
	if err == nil || !strings.Contains(err.Error(), "PARTITION_COUNT=3") {
		t.Errorf("with two primaries: %v", err)
	}
}

func TestBusyKeysMustCountEachOperationOnce(t *testing.T) {
	sent := timing.Result{Totals: timing.Totals{Acknowledged: 5, Failed: 1}}
	for _, tc := range []struct {
		name    string
		command command
		replies string
		holds   bool
	}{
		{"the failed one had no effect", multiAcross, "$1\r\n5\r\n$1\r\n5\r\n", true},
		{"the failed one took effect", multiWithin, "$1\r\n6\r\n$1\r\n6\r\n", true},
		{"half a transaction", multiAcross, "$1\r\n6\r\n$1\r\n5\r\n", false},
		{"one is lost", multiAcross, "$1\r\n4\r\n$1\r\n4\r\n", false},
		{"one ran twice", multiAcross, "$1\r\n7\r\n$1\r\n7\r\n", false},
		{"no counters", multiAcross, "$-1\r\n$-1\r\n", false},
		{"a job for each count", undeclaredKey, "$1\r\n5\r\n:5\r\n", true},
		{"a job is missing", declaredKey, "$1\r\n5\r\n:4\r\n", false},
	} {
		err := busyKeys{}.audit(scripted(tc.replies, false)(""), tc.command, sent)
		if (err == nil) != tc.holds {
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}
