package storetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// Dial opens a connection from the node's host, for a client of the test.
func (p *Node) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return p.transport.DialContext(ctx, network, address)
}

// send sends one request to the node's HTTP address, from the node's own host.
func (p *Node) send(ctx context.Context, method, path, body string, header http.Header) (status int, answer string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.Addr+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	maps.Copy(req.Header, header)
	resp, err := p.transport.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	read, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(read), err
}

// Request sends one request for a key to the node's HTTP address.
func (p *Node) Request(ctx context.Context, method, key, value string) (string, error) {
	status, body, err := p.send(ctx, method, kvwire.PathKV+url.PathEscape(key), value, nil)
	switch {
	case err != nil:
		return "", err
	case status == http.StatusNotFound:
		return "", api.ErrNotFound
	case status == http.StatusServiceUnavailable:
		return "", fmt.Errorf("%d %w: %s", status, api.ErrUnavailable, body)
	case status >= 300:
		return "", fmt.Errorf("%d %s", status, body)
	}
	return body, nil
}

// Insist repeats a request while it is refused.
func (p *Node) Insist(method, key, value string) (got string, err error) {
	repeat(func() bool {
		got, err = p.Request(p.T.Context(), method, key, value)
		return errors.Is(err, api.ErrUnavailable)
	})
	return got, err
}

// repeat calls attempt while it asks for that, at most for [await.Timeout].
func repeat(attempt func() (again bool)) {
	done := func() bool { return !attempt() }
	_ = await.Poll(await.Timeout, await.Check(done)) // the caller has the error of the last attempt
}

// Ask sends an internal request, as from another node of the cluster, and
// returns the status of the response.
func (p *Node) Ask(path, cluster, body string) int {
	p.T.Helper()
	status, _, err := p.send(Context(p.T), http.MethodPost, path, body, http.Header{"Clusterkit-Cluster": {cluster}})
	if err != nil {
		p.T.Fatal(err)
	}
	return status
}

// Set writes a key over HTTP, or fails the test.
func (p *Node) Set(key, value string) {
	p.T.Helper()
	if _, err := p.Insist(http.MethodPut, key, value); err != nil {
		p.T.Fatalf("set %s through %s: %v", key, p.ID, err)
	}
}

// Delete removes a key over HTTP, or fails the test.
func (p *Node) Delete(key string) {
	p.T.Helper()
	if _, err := p.Insist(http.MethodDelete, key, ""); err != nil {
		p.T.Fatalf("delete %s through %s: %v", key, p.ID, err)
	}
}

// Want fails the test unless a read over HTTP returns this value.
func (p *Node) Want(key, value string) {
	p.T.Helper()
	if got, err := p.Insist(http.MethodGet, key, ""); err != nil || got != value {
		p.T.Fatalf("get %s through %s: %q, %v, want %q", key, p.ID, got, err, value)
	}
}

// WantAbsent fails the test unless a read over HTTP finds no value.
func (p *Node) WantAbsent(key string) {
	p.T.Helper()
	if got, err := p.Insist(http.MethodGet, key, ""); !errors.Is(err, api.ErrNotFound) {
		p.T.Fatalf("get %s through %s: %q, %v, want that it is absent", key, p.ID, got, err)
	}
}

// Execute executes one command on a node. It retries while the command is
// refused.
func (p *Node) Execute(c api.Command) (api.Result, error) {
	p.T.Helper()
	return p.Repeat(api.Batch{Commands: []api.Command{c}}, api.ErrUnavailable)
}

// Repeat executes a batch until it returns none of the given errors, and
// returns its first result.
func (p *Node) Repeat(b api.Batch, errs ...error) (api.Result, error) {
	var results []api.Result
	var err error
	repeat(func() bool {
		results, err = p.Batches.Execute(p.T.Context(), route.Client{}, b)
		return slices.ContainsFunc(errs, func(again error) bool { return errors.Is(err, again) })
	})
	if err != nil {
		return api.Result{}, err
	}
	return results[0], nil
}

// ScanAll reads all pages and returns the items by key. It checks that the keys of
// each snapshot are in order.
func (p *Node) ScanAll(req scan.Query) (found map[string]string, pages int, err error) {
	p.T.Helper()
	found = map[string]string{}
	last := map[string]string{}
	for {
		page, err := p.Scanner.Scan(Context(p.T), req)
		if err != nil {
			return found, pages, err
		}
		pages++
		limit := req.Limit
		if limit == 0 {
			limit = kvwire.DefaultScanItems
		}
		if len(page.Items) > limit {
			p.T.Errorf("a page of %d items, at most %d were wanted", len(page.Items), limit)
		}
		for _, i := range page.Items {
			key := string(i.Key)
			if before, ok := last[page.Snapshot]; ok && before >= key && page.Partition >= 0 {
				p.T.Errorf("%q stands behind %q", key, before)
			}
			last[page.Snapshot] = key
			if _, twice := found[key]; twice {
				p.T.Errorf("%q was shown twice", key)
			}
			found[key] = string(i.Value)
		}
		if page.Cursor == "" {
			return found, pages, nil
		}
		req.Cursor = page.Cursor
	}
}

// WantScan fails the test unless a scan finds exactly these items.
func (p *Node) WantScan(req scan.Query, want map[string]string) (pages int) {
	p.T.Helper()
	found, pages, err := p.ScanAll(req)
	if err != nil || !maps.Equal(found, want) {
		p.T.Fatalf("scan of %q from %s: %v, %v, want %v", req.Prefix, p.ID, found, err, want)
	}
	return pages
}

// Set writes the value of a key through a router, once, and returns its version.
func Set(ctx context.Context, batches *route.Runner, key, value []byte) (string, error) {
	results, err := batches.Execute(ctx, route.Client{}, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: value}}})
	if err != nil {
		return "", err
	}
	return results[0].Version, nil
}

// Delete removes a key through a router, once.
func Delete(ctx context.Context, batches *route.Runner, key []byte) error {
	_, err := batches.Execute(ctx, route.Client{}, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: key}}})
	return err
}

// Fetch sends one request for any path to the node. It returns the status and the body, as in "200 ok".
func (p *Node) Fetch(method, path, body string) string {
	p.T.Helper()
	status, answer, err := p.send(Context(p.T), method, path, body, nil)
	if err != nil {
		p.T.Fatal(err)
	}
	return fmt.Sprintf("%d %s", status, strings.TrimSpace(answer))
}
