package harness

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
)

// TakeTurn waits until no other test that has called it is running, in any package. A test calls it
// if its nodes occupy all processors for seconds, or if its clients do not retry after a timeout.
func TakeTurn(t *testing.T) {
	t.Helper()
	_, lock, err := gobuild.Lock("turn")
	must(t, "wait for the turn", err)
	t.Cleanup(func() { must(t, "end the turn", lock.Close()) })
}
