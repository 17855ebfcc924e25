//go:build convict

package convict

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/driver"
	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestMain(m *testing.M) {
	harness.Prepare()
	os.Exit(m.Run())
}

// diskDelay is added to each write and sync. On a fast disk, an entry that was acknowledged too early
// reaches one of three copies before a kill has reached all of them.
const diskDelay = 20 * time.Millisecond

// onSlowDisks returns the test of a cluster with slow disks, whose nodes are all killed at once.
func onSlowDisks(what, rule string) charge {
	return charge{
		what:   what,
		faults: "kill all, on slow disks",
		right:  rule == "",
		needs:  func(context.Context) string { return filefault.Lacks() },
		start: func(t *testing.T) suspect {
			s := startParted(t, rule, "kill:all", driver.Options{DelayableDisks: true})
			for _, node := range s.Nodes() {
				if _, err := s.Delay(node, diskDelay); err != nil {
					t.Fatal(err)
				}
			}
			return s
		},
	}
}
