package compare

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// This file has the operations of the benchmark of breadth for the library. main_test.go has its nodes.

// startLibrary starts three nodes, which end with the test.
func startLibrary(t *testing.T, binary string) *servers {
	apps, _ := harness.StartApps(t, binary, libraryNodeVariable+"=1")
	s := new(servers)
	for _, app := range apps {
		s.endpoints = append(s.endpoints, app.Addr)
		s.pids = append(s.pids, app.PID())
	}
	return s
}

// postJSON sends a request to the first node, and returns the number in its response.
func (r *trial) postJSON(path string, request any) (int, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return 0, err
	}
	c, err := dialHTTP(r.ctx, r.endpoints[0])
	if err != nil {
		return 0, err
	}
	response, err := c.do(http.MethodPost, path, body)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(response))
}

// inNode runs one of [libraryCalls]. The node has the callers, so one request lasts for the whole run.
func inNode(call string, items int) operation {
	return func(r *trial) (callerSource, error) {
		err := r.once(r.dataset.name, func() error {
			data := &libraryData{Name: r.dataset.name, Prefixes: r.keys.prefixes, Value: r.keys.newValueBuffer().of("")}
			for i := range r.keys.count() {
				data.Keys = append(data.Keys, r.keys.at(i))
			}
			_, err := r.postJSON("/breadth/fill", data)
			return err
		})
		callers := r.callers
		r.callers = 1
		return allCall(func() (int, error) {
			calls, err := r.postJSON("/breadth/run", libraryRun{call, r.dataset.name, r.batchSize(items), callers, r.length})
			return calls, broken(err)
		}), err
	}
}

const throughAnotherNode, direct = true, false

// primaryRequests sends HTTP requests that only a primary serves.
func primaryRequests(forwarded bool) operation {
	const path = "/breadth/primary"
	return func(r *trial) (callerSource, error) {
		c, err := dialHTTP(r.ctx, r.endpoints[0])
		if err != nil {
			return nil, err
		}
		response, err := c.do(http.MethodGet, path, nil)
		if err != nil {
			return nil, err
		}
		primary := string(response)
		node := slices.Index(r.endpoints, primary)
		if forwarded {
			node = (node + 1) % len(r.endpoints)
		}
		return func() (caller, error) {
			c, err := dialHTTP(r.ctx, r.endpoints[node])
			return func() (int, error) {
				response, err := c.do(http.MethodGet, path, nil)
				if err == nil && string(response) != primary {
					err = fmt.Errorf("the response is %q, want %q", response, primary)
				}
				return 1, err
			}, err
		}, nil
	}
}
