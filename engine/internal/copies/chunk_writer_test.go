package copies

import (
	"bytes"
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

func TestTheEndMarkerFreesTheSlot(t *testing.T) {
	m := newManager(t, migration.Settings{Copies: 1})
	request := chunkRequest{pin: hold(t, m, "b").id, size: 1}
	next := replication.Peer{Node: "c"}
	if _, _, err := m.leases.open(0, next, false); !errors.Is(err, errBusy) {
		t.Fatalf("before the end marker, the next snapshot returns %v", err)
	}
	response := httptest.NewRecorder()
	if err := m.sendChunks(t.Context(), response, request); err != nil {
		t.Fatal(err)
	}
	if !bytes.HasSuffix(response.Body.Bytes(), make([]byte, lengthBytes)) {
		t.Errorf("the response is %q", response.Body)
	}
	if _, _, err := m.leases.open(0, next, false); err != nil {
		t.Errorf("after the end marker, the next snapshot returns %v", err)
	}
}
