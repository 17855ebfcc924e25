package localcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	probeTimeout = time.Second
	// orderTimeout limits a request that changes the cluster, so that a frozen node does not
	// delay the requests to the others.
	orderTimeout = 10 * time.Second
)

// prober sends no credentials, and ignores the proxy that HTTP_PROXY may name.
var prober = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// request sends one request to the node, and returns the body of the response. An error
// includes that body.
func (n *Node) request(ctx context.Context, via *http.Client, method, path, body string) ([]byte, error) {
	timeout := orderTimeout
	if method == http.MethodGet {
		timeout = probeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTPAddr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := via.Do(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%s %s: no answer in time", method, req.URL)
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNoContent {
		return nil, fmt.Errorf("%s %s: %s: %.2000s", method, req.URL, resp.Status, strings.TrimSpace(string(answer)))
	}
	return answer, err
}

// probe returns nil if a GET request without credentials succeeds.
func (n *Node) probe(ctx context.Context, path string) error {
	_, err := n.request(ctx, prober, http.MethodGet, path, "")
	return err
}

// call sends a request as an operator, and decodes the response into the value that to points to.
func (n *Node) call(ctx context.Context, method, path, body string, to any) error {
	answer, err := n.request(ctx, n.operator, method, path, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer, to)
}

// CreateUser creates a user that may read and write all keys, and returns its login.
func (c *Cluster) CreateUser(ctx context.Context, name string) (identity.Login, error) {
	rights := fmt.Sprintf(`{"role":%q}`, api.RoleReadWrite)
	var credential api.Credential
	if err := c.Nodes()[0].call(ctx, http.MethodPut, kvwire.PathUsers+url.PathEscape(name), rights, &credential); err != nil {
		return identity.Login{}, fmt.Errorf("create user %s: %w", name, err)
	}
	return identity.Login{Token: credential.Token}, nil
}
