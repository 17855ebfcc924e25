package filefaults

import (
	"log"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvctl is the path of the binary.
var kvctl string

func TestMain(m *testing.M) {
	err := filefault.Launch()
	if err != nil {
		log.Fatal(err)
	}
	if _, kvctl, err = harness.BuildPrograms(); err != nil {
		log.Fatal(err)
	}
	goleak.VerifyTestMain(m)
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
