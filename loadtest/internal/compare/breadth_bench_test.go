//go:build bench

package compare

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

var (
	rowsFlag     = flag.String("rows", "", `regular expression for the names of the rows, like "^redis: H" (default: all)`)
	roundsFlag   = flag.Int("rounds", 3, "number of rounds of each row")
	durationFlag = flag.Duration("duration", 400*time.Millisecond, "measured time of each run, after a fifth of it to warm up")
	restFlag     = flag.Duration("rest", 0, "pause after filling the servers; the store keeps writes in memory for up to 30s")
	seedFlag     = flag.Uint64("seed", 0, "chooses another shape of keys and other sizes; 0 has those in the names of the rows")
	kvnodeFlag   = flag.String("kvnode", "bin/kvnode-candidate", "the kvnode to measure")
	baselineFlag = flag.String("baseline", "", "directory with the kvnode and the dbnode of a baseline")
	valkeyFlag   = flag.String("valkey", "valkey-server", "path of valkey-server, or empty to run without it")
	etcdFlag     = flag.String("etcd", "etcd", "path of etcd, or empty to run without it")
)

// TestBreadth measures each kind of operation beside a peer, and prints a table that is sorted by the gap.
func TestBreadth(t *testing.T) {
	filter, err := regexp.Compile(*rowsFlag)
	if err != nil {
		t.Fatalf("-rows: %v", err)
	}
	if *roundsFlag < 1 || *durationFlag <= 0 {
		t.Fatalf("-rounds is %d and -duration is %v: use positive values", *roundsFlag, *durationFlag)
	}
	b := &breadth{inputs: newInputs(*seedFlag), filter: filter, rest: *restFlag}
	b.Options = Options{Rounds: *roundsFlag, WarmUp: *durationFlag / 5, Duration: *durationFlag, Progress: os.Stderr}
	b.Binary = findProgram(t, "kvnode", *kvnodeFlag)
	if *baselineFlag != "" {
		b.Earlier = findProgram(t, "baseline", filepath.Join(*baselineFlag, "kvnode"))
		b.earlierLibrary = findProgram(t, "baseline", filepath.Join(*baselineFlag, "dbnode"))
	}
	selected := b.sections()
	if len(selected) == 0 {
		t.Fatalf(`-rows is %q, which matches no row: use a name from breadth_rows_test.go, like "redis: GET"`, *rowsFlag)
	}
	for _, s := range selected {
		if s.peer.isValkey() && *valkeyFlag != "" {
			b.Valkey = findProgram(t, "valkey", *valkeyFlag)
		}
		if s.peer == etcd && *etcdFlag != "" {
			b.Etcd = findProgram(t, "etcd", *etcdFlag)
		}
	}
	b.run(t)
	fmt.Print(b.table(), describeMachine(os.TempDir()), "\n")
}

// findProgram returns the absolute path of the program that a flag names.
func findProgram(t *testing.T, flagName, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		t.Fatalf("%v: use -%s PATH (%s)", err, flagName, flag.Lookup(flagName).Usage)
	}
	return path
}
