package filefaults

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvctl is the path of the binary.
var kvctl string

func TestMain(m *testing.M) {
	_, kvctl = harness.Prepare()
	goleak.VerifyTestMain(m)
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
