package e2e

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvnode and kvctl are the paths of the binaries under test.
var kvnode, kvctl string

// testdata is the folder of the programs that only these tests run.
const testdata = "test/e2e/testdata/"

func TestMain(m *testing.M) {
	kvnode, kvctl = harness.Prepare()
	goleak.VerifyTestMain(m)
}
