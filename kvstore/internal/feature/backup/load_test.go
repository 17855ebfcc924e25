package backup

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

func TestALargeElementIsLoadedOnlyWithProtocol4(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		a := storetest.StartLarge(t, c, "a", "b", "c")["a"]
		load := func(key string, size int) error {
			part := api.LoadPart{Key: []byte(key), Type: api.TypeList, Elements: [][][]byte{{make([]byte, size)}}}
			body, _ := api.Marshal(api.LoadRequest{Parts: []api.LoadPart{part}})
			return New(a.Core).load(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, api.PathLoad, bytes.NewReader(body)))
		}
		if err := load("large", limits.Small.Element+1); err != nil {
			t.Errorf("with protocol 4: %v", err)
		}
		c.Update(func(m *clusterkit.Map) { m.Protocol = protocol.LargeRequests - 1 })
		if err := load("small", 1); err != nil {
			t.Errorf("a small element before protocol 4: %v", err)
		}
		if err := load("refused", limits.Small.Element+1); err == nil || !strings.Contains(err.Error(), "upgrade all nodes") {
			t.Errorf("a large element before protocol 4: %v", err)
		}
		a.Redis().Want("1 1 0", "LLEN large", "LLEN small", "LLEN refused")
	})
}
