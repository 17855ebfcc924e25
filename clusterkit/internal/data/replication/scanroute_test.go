package replication

import (
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// The DB has no connections, so it cannot have sent anything.
func TestScanSendsNothingToAnOlderPrimary(t *testing.T) {
	older := &topology.Node{ID: "node-1", Alive: true, Protocol: protocol.DBScans - 1}
	if _, err := new(DB).forwardPage(t.Context(), older, pageRequest{}); !errors.Is(err, errNoScans) {
		t.Errorf("got %v, want %v", err, errNoScans)
	}
}
