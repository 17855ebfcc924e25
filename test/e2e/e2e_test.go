package e2e

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
)

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// storeOf returns the cluster as a target for the load tester. It uses the Go
// client with all nodes.
func storeOf(t *testing.T, c *localcluster.Cluster) target.Target {
	t.Helper()
	store, err := target.Open(t.Context(), target.Client, target.Options{Endpoints: c.Endpoints()})
	must(t, "open", err)
	t.Cleanup(func() { must(t, "close", store.Close()) })
	return store
}
