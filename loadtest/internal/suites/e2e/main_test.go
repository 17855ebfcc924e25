package e2e

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/suites/harness"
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
	var err error
	if kvnode, kvctl, err = harness.BuildPrograms(); err != nil {
		fatal(err)
	}
	goleak.VerifyTestMain(m)
}

func fatal(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
