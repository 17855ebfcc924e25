package harness

import (
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
)

// PromptExit keeps a program with the race detector from sleeping for a second at its end.
const PromptExit = "GORACE=atexit_sleep_ms=0"

// A benchmark can set these before it starts a cluster.
var (
	// ProgramDir, if not "", has the kvnode and the kvctl to run instead of those of this tree.
	ProgramDir string
	// Env has more settings for all nodes, as NAME=value.
	Env []string
)

// Program returns the path of "kvnode" or "kvctl".
func Program(t *testing.T, name string) string {
	t.Helper()
	if ProgramDir != "" {
		return filepath.Join(ProgramDir, name)
	}
	return gobuild.Program(t, "cmd/"+name)
}

// Prepare builds kvnode and kvctl, and returns their paths. TestMain calls it first, so that the
// time to build counts against the timeout of no test.
//
// The test binary also serves as a helper program, for example to inject faults into the files of a node.
// In such a process, Prepare does not return.
func Prepare() (kvnode, kvctl string) {
	if err := inject.Launch(); err != nil {
		log.Fatal(err)
	}
	if os.Getenv(spinVariable) != "" {
		spin()
	}
	kvnode, err := gobuild.Shared("cmd/kvnode")
	if err != nil {
		log.Fatal(err)
	}
	kvctl, err = gobuild.Shared("cmd/kvctl")
	if err != nil {
		log.Fatal(err)
	}
	return kvnode, kvctl
}

// spinVariable makes the test binary a process that only uses CPU time.
const spinVariable = "CLUSTERKIT_E2E_SPIN"

// spin uses CPU time until its parent process ends.
func spin() {
	for parent := os.Getppid(); os.Getppid() == parent; {
		for range 1 << 28 {
		}
	}
	os.Exit(0)
}
