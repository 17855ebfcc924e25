package command

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
)

var update = flag.Bool("update", false, "write the names of package rediscommand again")

// kvctl cannot import this package, so it reads the names from a file that this test generates.
func TestTheNamesForKvctlAreCurrent(t *testing.T) {
	kinds := map[string]rediscommand.Kind{}
	for name := range redisCommands {
		if !strings.Contains(name, "|") {
			kinds[name] = rediscommand.Absent
		}
	}
	for _, spec := range redisRows() {
		kinds[spec.Name] = rediscommand.Reads
		if spec.Writes() {
			kinds[spec.Name] = rediscommand.Writes
		}
	}
	if maps.Equal(kinds, maps.Collect(rediscommand.All())) {
		return
	}
	if !*update {
		t.Fatal("the table has changed: run go test ./kvstore/internal/command -run NamesForKvctl -update")
	}
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		text = fmt.Appendln(text, name, kinds[name])
	}
	if err := os.WriteFile("../../../internal/rediscommand/names.txt", text, 0o600); err != nil {
		t.Fatal(err)
	}
}
