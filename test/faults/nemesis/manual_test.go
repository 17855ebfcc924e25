package nemesis

import (
	"os"
	"strings"
	"testing"
)

func TestManualDescribesEveryFault(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range Names() {
		if !strings.Contains(string(page), "\n| `"+name+"`: ") {
			t.Errorf("docs/reference/faults.md lacks a row for the fault %s", name)
		}
	}
}
