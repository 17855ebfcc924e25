package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

const healthTimeout = 3 * time.Second

// localHTTPAddr returns the address at which this machine reaches the HTTP port of the node.
func (c *config) localHTTPAddr() (string, error) {
	host, port, err := net.SplitHostPort(c.control.HTTPAddr)
	if err != nil {
		return "", fmt.Errorf("HTTP_ADDR: %q is not host:port", c.control.HTTPAddr)
	}
	raftHost, _, _ := net.SplitHostPort(c.control.RaftAddr) // a node with a bad one does not run
	if host = cmp.Or(host, raftHost); host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

// healthcheck returns an error unless the node with these settings is alive.
func healthcheck(ctx context.Context, c *config) error {
	addr, err := c.localHTTPAddr()
	if err != nil {
		return usageError{err}
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	livez := url.URL{Scheme: "http", Host: addr, Path: "/livez"}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, livez.String(), http.NoBody)
	if err != nil {
		return err
	}
	// The default transport follows HTTP_PROXY, which Docker can set in every container.
	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := direct.Do(req)
	if err != nil {
		return fmt.Errorf("the node is not alive: %w", err)
	}
	why, _ := io.ReadAll(io.LimitReader(resp.Body, 512))
	if err := resp.Body.Close(); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the node is not alive: %s: %s", resp.Status, why)
	}
	return nil
}
