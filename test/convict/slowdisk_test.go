//go:build convict

package convict

import (
	"context"
	"errors"
	"log"
	"os"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/driver"
	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
)

func TestMain(m *testing.M) {
	if err := filefault.Launch(); err != nil {
		log.Fatal(err)
	}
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
		start: func(ctx context.Context, dir string) (suspect, error) {
			s, err := startParted(ctx, rule, "kill:all", driver.Options{Dir: dir, DelayableDisks: true})
			if err != nil {
				return nil, err
			}
			for _, node := range s.Nodes() {
				if _, err := s.Delay(node, diskDelay); err != nil {
					return nil, errors.Join(err, s.Close())
				}
			}
			return s, nil
		},
	}
}
