package datatype

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

var update = flag.Bool("update", false, "write the names of package rediscommand again")

// kvctl cannot import the table, so it reads the names from a file that this test generates.
func TestTheNamesForKvctlAreCurrent(t *testing.T) {
	kinds := map[string]rediscommand.Kind{}
	for name := range redisCommands {
		if !strings.Contains(name, "|") {
			kinds[name] = rediscommand.Absent
		}
	}
	for spec := range command.All() {
		if spec.Internal() {
			continue
		}
		kinds[spec.Name] = rediscommand.Reads
		if spec.Writes() {
			kinds[spec.Name] = rediscommand.Writes
		}
	}
	if maps.Equal(kinds, maps.Collect(rediscommand.All())) {
		return
	}
	if !*update {
		t.Fatal("the table has changed: run go test ./kvstore/internal/redis/datatype -run NamesForKvctl -update")
	}
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		text = fmt.Appendln(text, name, kinds[name])
	}
	if err := os.WriteFile("../../../../internal/rediscommand/names.txt", text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestNoUnsupportedCommandHasARow(t *testing.T) {
	for spec := range command.All() {
		if redisCommands[spec.Name] {
			t.Errorf("%s has a row: remove it from redisCommands in unsupported.go", spec.Name)
		}
	}
}
