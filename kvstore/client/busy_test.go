package client

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestBusySkipsNodesOfAnEarlierRelease(t *testing.T) {
	node := func(status int, body string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == api.PathBusy {
				w.WriteHeader(status)
				_, _ = w.Write([]byte(body))
			}
		}))
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	ask := func(endpoints ...string) api.Busy {
		c, err := New(Config{Endpoints: endpoints})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		busy, err := c.Busy(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		return busy
	}
	earlier := node(http.StatusNotFound, `{"error":{"code":"not_found","message":"there is no such endpoint"}}`)
	upgraded := node(http.StatusOK, `{"keys":[{"key_base64":"/w==","writes_per_second":2}]}`)

	if keys := ask(earlier, upgraded).Keys; len(keys) != 1 || string(keys[0].Key) != "\xff" || keys[0].Writes != 2 {
		t.Errorf("with an upgraded node, the keys are %+v", keys)
	}
	want := api.MissingNode{Node: earlier, Reason: api.ReasonEarlierRelease}
	if missing := ask(earlier).Missing; len(missing) != 1 || missing[0] != want {
		t.Errorf("without one, %+v are missing", missing)
	}
}
