package route_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

const probePath = engine.Path + "probe/"

// probe is a feature with one route, which reports whether a key exists.
type probe struct {
	feature.Base
	batches *route.Runner
	closed  bool
}

func newProbe(c *core.Core) (*probe, error) { return &probe{batches: c.Batches}, nil }

func (p *probe) PeerRoutes(mux *http.ServeMux) {
	mux.HandleFunc("POST "+probePath+"{key}", func(w http.ResponseWriter, r *http.Request) {
		if _, err := p.batches.Get(r.Context(), route.Client{}, []byte(r.PathValue("key"))); err != nil {
			w.WriteHeader(http.StatusGone)
		}
	})
}

func (p *probe) Close() { p.closed = true }

func TestAddedFeatureReadsThroughEveryRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.StartWith(t, storetest.NewControl(t, 1, "a", "b", "c"), newProbe, "a", "b", "c")
		nodes["a"].Set("present", "value")
		for id, p := range nodes {
			for key, want := range map[string]int{"present": http.StatusOK, "absent": http.StatusGone} {
				if got := p.Ask(probePath+key, "", ""); got != want {
					t.Errorf("%s answers %d for %s, want %d", id, got, key, want)
				}
			}
		}
		nodes["c"].Kill()
		if !nodes["c"].Feature.(*probe).closed {
			t.Error("the feature outlives its node")
		}
	})
}
