package localcluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Diagnose describes the state of the cluster after a failure. It asks every running node whether
// it is ready. The first one that answers also reports the state of all nodes and the pending moves.
func (c *Cluster) Diagnose(ctx context.Context) string {
	var lines []string
	ask := func(n *Node, path string) (answered bool) {
		answer, err := n.request(ctx, n.operator, http.MethodGet, path, "")
		if err != nil {
			lines = append(lines, fmt.Sprintf("%s: %v", n.ID, err))
			return false
		}
		lines = append(lines, fmt.Sprintf("%s: GET %s: %.4000s", n.ID, path, strings.TrimSpace(string(answer))))
		return true
	}
	described := false
	for _, n := range c.Members() {
		if !n.Running() {
			lines = append(lines, n.ID+": its process does not run")
			continue
		}
		ask(n, "/readyz?verbose")
		described = described || ask(n, "/nodes") && ask(n, "/moves")
	}
	return strings.Join(lines, "\n")
}
