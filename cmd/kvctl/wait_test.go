package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

// answers are the successive status responses of a node. The last one is
// repeated.
type answers struct {
	bodies []string
	asked  int
}

func (a *answers) RoundTrip(req *http.Request) (*http.Response, error) {
	body := `{"holds_lease": true}`
	if req.URL.Path == "/partitions/stats" {
		body = a.bodies[min(a.asked, len(a.bodies)-1)]
		a.asked++
	}
	return &http.Response{StatusCode: http.StatusOK, Request: req, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// A cluster counts as balanced only after it has stayed so for a while. The
// planner may need that long to start the next moves.
func TestBalancedMustLast(t *testing.T) {
	for _, test := range []struct {
		moving []int
		asked  int
	}{
		{[]int{0}, 4},
		{[]int{0, 0, 0, 5, 3, 0}, 9},
	} {
		t.Run(fmt.Sprint(test.moving), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var node answers
				for _, n := range test.moving {
					node.bodies = append(node.bodies, fmt.Sprintf(`{"partitions": 16, "moving": %d}`, n))
				}
				a := &admin{endpoints: []string{"node:8080"}, http: &http.Client{Transport: &node}, scheme: "http"}
				if err := waitUntil(t.Context(), balancedLooks, func() error { return a.balanced(t.Context()) }); err != nil {
					t.Fatal(err)
				}
				if node.asked != test.asked {
					t.Errorf("the node got %d requests, want %d", node.asked, test.asked)
				}
			})
		})
	}
}
