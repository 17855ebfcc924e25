package backup

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

func TestLargeAndSmallElementsAreLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		a := storetest.StartLarge(t, c, "a", "b", "c")["a"]
		load := func(key string, size int) error {
			part := api.LoadPart{Key: []byte(key), Type: api.TypeList, Elements: [][][]byte{{make([]byte, size)}}}
			body, _ := api.Marshal(api.LoadRequest{Parts: []api.LoadPart{part}})
			return New(a.Core).load(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, kvwire.PathLoad, bytes.NewReader(body)))
		}
		if err := load("large", limits.Small.Element+1); err != nil {
			t.Errorf("a large element: %v", err)
		}
		if err := load("small", 1); err != nil {
			t.Errorf("a small element: %v", err)
		}
		a.Redis().Want("1 1", "LLEN large", "LLEN small")
	})
}
