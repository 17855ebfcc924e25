package clusters_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// A client that stops in the middle of a body gets an error response after a
// timeout.
func TestBodyThatStandsStill(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		rest, client := io.Pipe()
		defer func() { _ = client.Close() }()
		req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+c.Map().Nodes[0].IP+"/metadata/key", io.MultiReader(strings.NewReader(`{"value":`), rest))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := c.HTTPClient().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusRequestTimeout || !strings.Contains(string(text), `"request_timeout"`) {
			t.Errorf("%s: %s, %v", resp.Status, text, err)
		}
	})
}
