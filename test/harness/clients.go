package harness

import (
	"context"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// ClientOf returns a client that starts with the i-th node that has not left
// the cluster.
func ClientOf(t *testing.T, c *localcluster.Cluster, i int) *client.Client {
	t.Helper()
	all := c.Endpoints()
	cl, err := client.New(client.Config{Endpoints: slices.Concat(all[i:], all[:i])})
	must(t, "client", err)
	t.Cleanup(cl.Close)
	return cl
}

// Answer is the response to one request.
type Answer struct {
	Status int
	Header http.Header
	Body   string
}

// Request sends one request without retries. It sends the body only after the
// node has asked for it. Otherwise the node could close the connection before
// the client has read the error.
func Request(t *testing.T, ctx context.Context, method, url string, body io.Reader) Answer {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, method, url, body)
	must(t, "request", err)
	if body != nil {
		req.Header.Set("Expect", "100-continue")
	}
	transport := &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: 10 * time.Second}
	resp, err := (&http.Client{Transport: transport, Timeout: 15 * time.Second}).Do(req)
	must(t, method+" "+url, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must(t, "read the answer", err)
	return Answer{resp.StatusCode, resp.Header, string(b)}
}

// TargetOf returns the cluster as a target for a load. It uses the Go client with all nodes.
func TargetOf(t *testing.T, c *localcluster.Cluster) target.Target {
	t.Helper()
	return OpenTarget(t, target.Client, c.Endpoints())
}

// OpenTarget returns a target that uses a protocol and some endpoints.
func OpenTarget(t *testing.T, protocol string, endpoints []string) target.Target {
	t.Helper()
	store, err := target.Open(t.Context(), protocol, target.Options{Endpoints: endpoints})
	must(t, "open", err)
	t.Cleanup(func() { must(t, "close", store.Close()) })
	return store
}
