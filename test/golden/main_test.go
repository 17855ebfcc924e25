package golden

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvnode and kvctl are the paths of this tree's programs.
var kvnode, kvctl string

func TestMain(m *testing.M) {
	kvnode, kvctl = harness.Prepare()
	goleak.VerifyTestMain(m)
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
