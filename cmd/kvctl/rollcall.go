package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// rollCall says which endpoints answer, while none gives a status. A node that has started
// without a majority has no map, and only knows the names of the members.
func (k *kvctl) rollCall(ctx context.Context) {
	_ = k.asAdmin(ctx, func(ctx context.Context, a *admin) error { // the status reports wrong settings
		asking, cancel := context.WithTimeout(ctx, silentAfter)
		defer cancel()
		rolls := make([]roll, len(a.endpoints))
		var wg sync.WaitGroup
		for i, addr := range a.endpoints {
			rolls[i].addr = addr
			wg.Go(func() { // an error leaves the fields empty
				_, _ = a.ask(asking, addr, http.MethodGet, "/health", nil, &rolls[i])
				_, _ = a.ask(asking, addr, http.MethodGet, "/consensus/stats", nil, &rolls[i])
			})
		}
		wg.Wait()
		if text := describeRolls(rolls); text != "" && ctx.Err() == nil {
			k.notices.printf("no node knows a leader: %s", text)
		}
		return nil
	})
}

// roll is what a node at an endpoint says about itself.
type roll struct {
	addr   string
	Node   string `json:"node_id"`
	Leader string `json:"leader"`
	// Committed is 0 until the node has heard from a leader since its start.
	Committed uint64 `json:"commit_index"`
	Servers   []struct {
		RaftID string `json:"id"`
	} `json:"servers"`
}

// describeRolls names the members that have answered and those that have not. It returns "" if
// a node can give a status, or none knows the members.
func describeRolls(rolls []roll) string {
	var parts, others []string
	for _, r := range rolls {
		if r.Leader != "" || r.Committed > 0 {
			return ""
		}
		if r.Node != "" {
			parts = append(parts, fmt.Sprintf("%s answers at %s", r.Node, r.addr))
		}
		for _, s := range r.Servers {
			id, _, _ := strings.Cut(s.RaftID, "/")
			if !slices.ContainsFunc(rolls, func(r roll) bool { return r.Node == id }) {
				others = append(others, id)
			}
		}
	}
	if len(parts) == 0 || len(others) == 0 {
		return ""
	}
	slices.Sort(others)
	return fmt.Sprintf("%s; no endpoint answers as %s", strings.Join(parts, ", "), strings.Join(slices.Compact(others), " or "))
}
