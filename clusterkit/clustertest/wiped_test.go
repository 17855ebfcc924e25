package clustertest_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// The vote of a lost disk must not pass for that of its node, or the next stop costs the majority.
func TestAWipedNodeIsReadyOnlyWithItsNewVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{})
		c.WaitHealthy()
		c.Kill("node-2")
		c.Wipe("node-2")
		c.Restart("node-2")
		c.WaitReady()

		c.Kill(c.Leader())
		c.Leader() // it fails the test unless the other two elect one
	})
}
