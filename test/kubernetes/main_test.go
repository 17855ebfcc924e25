package kubernetes

import (
	"log"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// kvnode and kvctl are the paths of the binaries under test.
var kvnode, kvctl string

func TestMain(m *testing.M) {
	var err error
	if kvnode, kvctl, err = harness.BuildPrograms(); err != nil {
		log.Fatal(err)
	}
	goleak.VerifyTestMain(m)
}
