package kvstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// unstarted returns a store that neither listens nor connects.
func unstarted(t *testing.T, control clusterkit.Options, o Options) *Store {
	t.Helper()
	if control.DataDir == "" && o.DataDir == "" {
		control.DataDir = t.TempDir()
	}
	control.Logger = slog.New(slog.DiscardHandler)
	s, err := New(control, o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func TestDefaultsMakeAFirstNodeOnLoopback(t *testing.T) {
	o := Options{DataDir: t.TempDir()}
	got := unstarted(t, clusterkit.Options{}, o).ClusterKit().Options()
	if got.NodeID != "node-1" || got.HTTPAddr != "127.0.0.1:8080" || got.RaftAddr != "127.0.0.1:9001" || !got.Grow || got.DataDir != o.DataDir {
		t.Errorf("the options are %+v", got)
	}
	if withDefaults(clusterkit.Options{Bootstrap: true, Config: &clusterkit.Config{MinInSync: 2}}).Grow {
		t.Error("a cluster that asks for two copies accepts writes with one")
	}
}

func TestApplicationCannotTakeAPathOfTheStore(t *testing.T) {
	var described struct{ Paths map[string]json.RawMessage }
	must(t, json.Unmarshal(control.OpenAPI(), &described))
	patterns := []string{"GET /{$}", "PUT /v1/kv/{key}", "/console/", "/internal/", "/metrics"}
	for path := range described.Paths {
		patterns = append(patterns, path)
	}
	for _, pattern := range patterns {
		func() {
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, "choose a path") {
					t.Errorf("%s: %s", pattern, said)
				}
			}()
			new(application).handle(pattern, http.NotFound)
		}()
	}
}

func TestNodeWithoutMapDoesNotGuess(t *testing.T) {
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: "node-1", HTTPAddr: freeport.Addr(t), RaftAddr: freeport.Addr(t), Bootstrap: true, DataDir: t.TempDir(),
	})
	must(t, err)
	defer func() { must(t, ck.Stop()) }()
	if err := (&Node{ck: control.Of(ck)}).checkUnversioned(); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("got %v, want an error after which clients retry", err)
	}
}
