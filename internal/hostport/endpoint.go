package hostport

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// This file parses the node addresses that users pass to the Go client, kvctl and loadtest.

// Endpoints is a parsed list of endpoints.
type Endpoints struct {
	// Addrs are the endpoints as host:port, in their original order.
	Addrs []string
	// RequireTLS is set if any endpoint is an https:// URL. The caller must then use TLS for all
	// nodes, or fail. An http:// URL does not forbid TLS, because a node serves both on one port.
	RequireTLS bool
}

// ParseEndpoints accepts endpoints of the forms host:port, http://host:port and https://host:port, each with
// an optional trailing slash. Its errors omit credentials, paths and queries, which may be secret.
func ParseEndpoints(endpoints []string) (Endpoints, error) {
	if len(endpoints) == 0 {
		return Endpoints{}, errors.New("no endpoints: use at least one node, as host:port")
	}
	// Check the whole list first, because a comma in a password splits it across two endpoints.
	if strings.Contains(strings.Join(endpoints, ","), "@") {
		return Endpoints{}, errors.New("an endpoint contains credentials: remove USER:PASSWORD@, and authenticate with a token")
	}
	var addrs []string
	schemes := map[string]bool{}
	for _, text := range endpoints {
		scheme, addr, err := parseOne(strings.TrimSpace(text))
		if err != nil {
			return Endpoints{}, err
		}
		schemes[scheme] = true
		addrs = append(addrs, addr)
	}
	if schemes["http"] && schemes["https"] {
		return Endpoints{}, errors.New("the endpoints mix http:// and https://: use the same scheme for all nodes")
	}
	return Endpoints{Addrs: addrs, RequireTLS: schemes["https"]}, nil
}

// parseOne splits an endpoint into its lowercase scheme, which may be empty, and its host:port.
func parseOne(text string) (scheme, addr string, err error) {
	addr = text
	if before, after, ok := strings.Cut(text, "://"); ok && before != "" && !strings.ContainsAny(before, ":/?#") {
		scheme = strings.ToLower(before)
		addr = after
	}
	var path string
	if i := strings.IndexAny(addr, "/?#"); i >= 0 {
		addr, path = addr[:i], addr[i:]
	}
	shown := strings.TrimSuffix(text, path)
	switch {
	case scheme == "redis", scheme == "rediss":
		return "", "", fmt.Errorf("endpoint %q is a Redis URL: use the node's HTTP address, like 127.0.0.1:8080", shown)
	case scheme != "" && scheme != "http" && scheme != "https":
		return "", "", fmt.Errorf("endpoint %q has an unsupported scheme: use http://, https:// or host:port", shown)
	case !isHostPort(addr):
		return "", "", fmt.Errorf("endpoint %q is not host:port or a URL with a port, like 127.0.0.1:8080 or http://[::1]:8080", shown)
	case strings.Trim(path, "/") != "":
		return "", "", fmt.Errorf("endpoint %q is followed by a path, query or fragment: remove everything after the port", shown)
	}
	return scheme, addr, nil
}

func isHostPort(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return false
	}
	_, err = strconv.ParseUint(port, 10, 16)
	return err == nil
}
