package control

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// Tiny elements take far more memory than text, so they are counted before they are decoded.
func TestLongListsAreRefusedInLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck := startReady(t, aloneOptions(t))
		list := func(field, element string, size int) string {
			return fmt.Sprintf(`{%q:[%s%s]}`, field, strings.Repeat(element+",", size/(len(element)+1)-20), element)
		}
		propose := func(kind state.Command, field, element string) string {
			encoded, err := state.Encode(kind)
			if err != nil {
				t.Fatal(err)
			}
			return string(statetest.JSON(proposal.Request{Command: append(encoded[:2], list(field, element, 3e6)...)}))
		}
		for _, tt := range []struct {
			handler    http.Handler
			path, body string
		}{
			{ck.Handler(), "/moves/cancel", list("partitions", `""`, httpapi.MaxBody)},
			{ck.Handler(), "/moves/plan", list("drain", `""`, httpapi.MaxBody)},
			{ck.ports.Control.Handler, proposal.ProposeCall.Path, propose(state.ChangeInSync{}, "in_sync", "{}")},
			{ck.ports.Control.Handler, proposal.ProposeCall.Path, propose(state.Move{}, "steps", "0")},
		} {
			var before, after runtime.MemStats
			w := httptest.NewRecorder()
			runtime.ReadMemStats(&before)
			tt.handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, tt.path, strings.NewReader(tt.body)))
			runtime.ReadMemStats(&after)
			used := after.TotalAlloc - before.TotalAlloc
			t.Logf("%s: %d bytes allocated for a body of %d", tt.path, used, len(tt.body))
			if used > 12*uint64(len(tt.body)) || !strings.Contains(w.Body.String(), "elements") {
				t.Errorf("%s: %d bytes allocated, and the answer is %.200s", tt.path, used, w.Body)
			}
		}
	})
}
