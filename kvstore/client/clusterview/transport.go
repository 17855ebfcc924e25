package clusterview

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Transport is a pool of HTTP connections to the cluster of a view. It is safe for concurrent use.
type Transport struct {
	view *View

	mu sync.Mutex
	// pool has the connections that were opened in the lifetime of followed.
	pool     *http.Transport
	followed context.Context
}

// NewTransport returns an empty pool of connections.
func (v *View) NewTransport() *Transport { return &Transport{view: v} }

// Send sends a request to the host in its URL, with the view's login. It modifies the URL and the header.
// If the host belongs to another cluster, the request is not executed, and the error matches
// [api.ErrUnavailable].
func (t *Transport) Send(cluster *Cluster, req *http.Request) (*http.Response, error) {
	v := t.view
	addr := req.URL.Host
	req.URL.Scheme = v.connector.scheme
	req.Header.Set(kvwire.HeaderAPIVersion, api.Version)
	if req.URL.Path != "/livez" { // a starting node recognizes a client's probe by Go's default name, and ignores it
		req.Header.Set("User-Agent", v.name)
	}
	v.connector.login.Authorize(req.Header)
	if cluster.UUID != "" {
		req.Header.Set(kvwire.HeaderCluster, cluster.UUID)
	}

	resp, err := t.roundTrip(cluster, req)
	if err != nil {
		v.Ring.MarkSilent(addr)
		if cluster.UUID != "" && !errors.Is(err, context.Canceled) {
			v.poller.checkSoon()
		}
		return nil, hostport.ExplainNotHTTP(err)
	}
	v.Ring.MarkResponsive(addr)
	if resp.StatusCode == http.StatusBadGateway {
		v.poller.checkSoon() // the proxy may know only nodes that were removed
	}
	return resp, nil
}

// roundTrip turns the rejection by another cluster into an error.
func (t *Transport) roundTrip(cluster *Cluster, req *http.Request) (*http.Response, error) {
	pool := t.poolFor(cluster)
	if pool == nil {
		return nil, errWrongAddress(req.URL.Host, t.view.Current().UUID, cluster.UUID)
	}
	resp, err := pool.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	found := resp.Header.Get(kvwire.HeaderCluster)
	if found == "" || found == cluster.UUID {
		return resp, nil
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxReportBytes)) // the connection to a proxy can be reused
	if t.view.isMember(req.URL.Host) {
		pool.CloseIdleConnections() // the member's name may lead to its new address by now
	}
	return nil, errWrongAddress(req.URL.Host, found, cluster.UUID)
}

func errWrongAddress(addr, found, expected string) error {
	return otherCluster(api.CodeUnavailable, "%s belongs to cluster %s, and the client uses cluster %s", addr, found, expected)
}

// poolFor returns the connections for a cluster, or nil if the view has left it. Each cluster gets new
// ones, because a TCP proxy keeps its open connections to the old cluster after a reload.
func (t *Transport) poolFor(cluster *Cluster) *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if cluster.followed.Err() != nil {
		return nil
	}
	if t.followed != cluster.followed {
		if t.pool != nil {
			t.pool.CloseIdleConnections()
		}
		t.followed = cluster.followed
		t.pool = newHTTPTransport(t.view.dialVerified)
	}
	return t.pool
}

// CloseIdleConnections closes the connections that no request uses.
func (t *Transport) CloseIdleConnections() {
	t.mu.Lock()
	pool := t.pool
	t.mu.Unlock()
	if pool != nil {
		pool.CloseIdleConnections()
	}
}
