package copies

import (
	"bytes"
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/migration"
)

// A target of release 0.4.0 asks for no end marker, and would reject one as a corrupt chunk.
func TestOnlyARequestedEndMarkerIsSentAndFreesTheSlot(t *testing.T) {
	for _, markEnd := range []bool{false, true} {
		m := newManager(t, migration.Settings{Copies: 1})
		response := httptest.NewRecorder()
		request := chunkRequest{pin: hold(t, m, "b").id, size: 1, series: true, markEnd: markEnd}
		if err := m.sendChunks(t.Context(), response, request); err != nil {
			t.Fatal(err)
		}
		if bytes.HasSuffix(response.Body.Bytes(), make([]byte, lengthBytes)) != markEnd {
			t.Errorf("with markEnd %t, the response is %q", markEnd, response.Body)
		}
		if _, _, err := m.leases.open(0, replication.Peer{Node: "c"}, false); errors.Is(err, errBusy) == markEnd {
			t.Errorf("with markEnd %t, the next snapshot returns %v", markEnd, err)
		}
	}
}
