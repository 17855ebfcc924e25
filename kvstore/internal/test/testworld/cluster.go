package testworld

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// Cluster is a [kvtest.Cluster] whose nodes a test can reach and inspect by their IDs.
type Cluster struct {
	*kvtest.Cluster
	t *testing.T
}

// NewCluster starts a cluster. Unlike [StartCluster], it changes no option of the nodes.
func NewCluster(t *testing.T, config kvtest.Config) *Cluster {
	t.Helper()
	config.Timeout = await.Timeout
	return &Cluster{Cluster: kvtest.New(t, config), t: t}
}

// World returns a running node.
func (c *Cluster) World(id string) *World { return WorldOf(c.t, c.Cluster, id) }

// Request sends one HTTP request to a node, without retries. The node must respond.
func (c *Cluster) Request(id, method, path, body string) (status int, response string) {
	c.t.Helper()
	status, response = c.World(id).Send(identity.Login{}, method+" "+path, strings.NewReader(body))
	if status == 0 {
		c.t.Fatalf("%s %s: %s", method, path, response)
	}
	return status, response
}

// KillAndRestart kills those of the nodes that run, and then starts all of them.
func (c *Cluster) KillAndRestart(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if c.Node(id) != nil {
			c.Kill(id)
		}
	}
	for _, id := range ids {
		c.Restart(id)
	}
}

// Get returns the body of a node's response to a GET.
func (c *Cluster) Get(id, path string) string {
	c.t.Helper()
	_, body := c.Request(id, http.MethodGet, path, "")
	return body
}

// GetJSON decodes the body of a node's response to a GET.
func (c *Cluster) GetJSON(id, path string, to any) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.Get(id, path)), to))
}

// Metric returns the sum of a node's metric over all labels. It fails if there is no such metric.
func (c *Cluster) Metric(id, name string) float64 {
	c.t.Helper()
	sum, found := c.FindMetric(id, name)
	if !found {
		c.t.Fatalf("%s has no metric %s", id, name)
	}
	return sum
}

// FindMetric is like [Cluster.Metric], but reports whether the node serves the metric.
func (c *Cluster) FindMetric(id, name string) (sum float64, found bool) {
	c.t.Helper()
	for line := range strings.Lines(c.Get(id, "/metrics")) {
		if !strings.HasPrefix(line, name+" ") && !strings.HasPrefix(line, name+"{") {
			continue
		}
		fields := strings.Fields(line)
		value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
		must(c.t, err)
		sum += value
		found = true
	}
	return sum, found
}
