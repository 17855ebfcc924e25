package harness

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// StartSecure starts three nodes that let only users in, and returns their token.
func StartSecure(t *testing.T, ctx context.Context, binary string) (c *localcluster.Cluster, token string) {
	t.Helper()
	token = identity.NewToken()
	c = Start(t, ctx, localcluster.Options{Binary: binary, JoinToken: token, Env: []string{"ANONYMOUS=false", "PARTITION_COUNT=4"}})
	must(t, "wait", c.WaitInSync(ctx))
	return c, token
}

// Caller sends requests with one identity.
type Caller struct {
	t     *testing.T
	login identity.Login
	http  http.Client
	base  string
}

// CallerOf returns a caller for the HTTP port of a node.
func CallerOf(t *testing.T, n *localcluster.Node, login identity.Login) *Caller {
	t.Helper()
	transport := &http.Transport{}
	scheme, err := login.Prepare(transport)
	must(t, "login", err)
	if login == (identity.Login{}) { // an anonymous client that uses TLS, and trusts every certificate
		scheme, transport.TLSClientConfig = "https", &tls.Config{InsecureSkipVerify: true}
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &Caller{t, login, http.Client{Transport: transport, Timeout: 15 * time.Second}, scheme + "://" + n.HTTPAddr}
}

// Do returns the status and the body of the response.
func (c *Caller) Do(method, path, body string) (status int, answer string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.base+path, strings.NewReader(body))
	must(c.t, "request", err)
	c.login.Authorize(req.Header)
	resp, err := c.http.Do(req)
	must(c.t, method+" "+path, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must(c.t, "read the answer", err)
	return resp.StatusCode, string(b)
}
