package e2e

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/faults/filefault"
)

// kvnode and kvctl are the paths of the binaries under test.
var kvnode, kvctl string

// testdata is the folder of the programs that only these tests run.
const testdata = "loadtest/internal/suites/e2e/testdata/"

func TestMain(m *testing.M) {
	if err := filefault.Launch(); err != nil {
		fatal(err)
	}
	if os.Getenv(spinVariable) != "" {
		spin()
	}
	kvnode = build("cmd/kvnode")
	kvctl = build("cmd/kvctl")
	goleak.VerifyTestMain(m)
}

func build(program string) string {
	binary, err := gobuild.Shared(program)
	if err != nil {
		fatal(err)
	}
	return binary
}

func fatal(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
