package e2e

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvnode and kvctl are the paths of the binaries under test.
var kvnode, kvctl string

// testdata is the folder of the programs that only these tests run.
const testdata = "test/e2e/testdata/"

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
