package membership

import (
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
)

func TestARemovalReadsTheSameFromEverySource(t *testing.T) {
	refusal := joining.ErrRemoved("node-2")
	const want = "this node has left the cluster: node-2 was removed from the cluster: start the node with an empty DataDir to let it join again"
	for _, err := range []error{refusal, fmt.Errorf("node-1:8080: %w", refusal)} {
		if got := (removedError{refusal: err}).Error(); got != want {
			t.Errorf("%q reads %q", err, got)
		}
	}
}
