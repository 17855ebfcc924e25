package admin

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestBusyKeysStayText(t *testing.T) {
	for key, want := range map[string]string{
		"user:ä":      "user:ä",
		"a b":         `"a b"`,
		"a\tb\nrow":   `"a\tb\nrow"`,
		"\x1b[2J\xff": `"\x1b[2J\xff"`,
		"\u202egpj":   `"\u202egpj"`,
	} {
		if got := keyCell(key, false); got != want {
			t.Errorf("%q is shown as %s, want %s", key, got, want)
		}
	}
}

func TestBusySaysWhichPartitionsAreUnknown(t *testing.T) {
	var out strings.Builder
	busy := api.Busy{Partitions: []api.BusyPartition{{Partition: "partition-0"}, {Partition: "partition-1", Unknown: true}}}
	if err := printBusy(&out, busy, 10); err != nil {
		t.Fatalf("print: %v", err)
	}
	if !strings.Contains(out.String(), "1 of 2 partitions are unknown") {
		t.Errorf("kvctl prints:\n%s", &out)
	}
}
