package driver

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// endpoint is a node whose state diagnose reports.
type endpoint struct {
	id, addr string
	running  bool
}

const (
	askWithin = 2 * time.Second
	// maxTold is the maximum length of each answer in the report.
	maxTold = 2 << 10
)

// diagnose describes the state of the cluster after a failure. It asks every
// running node whether it is live and ready. The first one that answers also
// reports the state of all nodes and the pending moves.
func diagnose(ctx context.Context, nodes []endpoint) string {
	var b strings.Builder
	var cluster, moves string
	for _, n := range nodes {
		if !n.running {
			fmt.Fprintf(&b, "%s: its process does not run\n", n.id)
			continue
		}
		fmt.Fprintf(&b, "%s: GET /livez: %s\n", n.id, get(ctx, n.addr, "/livez"))
		fmt.Fprintf(&b, "%s: GET /readyz?verbose: %s\n", n.id, get(ctx, n.addr, "/readyz?verbose"))
		if cluster == "" {
			cluster = members(ctx, n.addr)
		}
		if moves == "" {
			moves = get(ctx, n.addr, "/moves")
		}
	}
	fmt.Fprintf(&b, "nodes: %s\nmoves: %s", cluster, moves)
	return b.String()
}

// members returns the states of all nodes as one node sees them, or "" if that
// node does not answer.
func members(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	body, err := fetch(ctx, addr, "/nodes", maxAnswer<<6)
	var answer struct {
		Nodes []struct {
			ID       string `json:"id"`
			Alive    bool   `json:"alive"`
			Draining bool   `json:"draining"`
			Stopping bool   `json:"stopping"`
		} `json:"nodes"`
	}
	if err != nil || json.Unmarshal(body, &answer) != nil {
		return ""
	}
	var all []string
	for _, n := range answer.Nodes {
		words := []string{n.ID}
		for _, s := range []struct {
			so   bool
			word string
		}{{n.Alive, "alive"}, {!n.Alive, "without a session"}, {n.Draining, "draining"}, {n.Stopping, "stopping"}} {
			if s.so {
				words = append(words, s.word)
			}
		}
		all = append(all, strings.Join(words, " "))
	}
	return strings.Join(all, "; ")
}

// get returns the answer to a GET request, or the error, as text.
func get(ctx context.Context, addr, path string) string {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	body, err := fetch(ctx, addr, path, maxTold)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(body))
}

// direct reaches the nodes without the proxy that HTTP_PROXY may name.
var direct = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// fetch returns the body of an answer, regardless of its status.
func fetch(ctx context.Context, addr, path string, most int64) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := direct.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, most))
}

// Diagnose describes the state of the nodes.
func (p *Processes) Diagnose(ctx context.Context) string {
	var nodes []endpoint
	for _, n := range p.cluster.Nodes() {
		if !n.HasLeft() {
			nodes = append(nodes, endpoint{n.ID, n.HTTPAddr, n.Running()})
		}
	}
	return diagnose(ctx, nodes)
}

// Diagnose describes the state of the nodes.
func (c *Containers) Diagnose(ctx context.Context) string {
	var nodes []endpoint
	for _, n := range c.nodes {
		nodes = append(nodes, endpoint{n.name, n.addr, c.running(ctx, n.name)})
	}
	return diagnose(ctx, nodes)
}
