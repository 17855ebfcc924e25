//go:build bench

package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// request returns the body of a node's response.
func (c *cluster) request(method string, n *localcluster.Node, path string) []byte {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.ctx, method, "http://"+n.HTTPAddr+path, nil)
	must(c.t, path, err)
	response, err := c.operator.Do(request)
	must(c.t, path, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(c.t, path, err)
	if response.StatusCode >= http.StatusMultipleChoices {
		c.t.Fatalf("%s of %s: %s: %s", path, n.ID, response.Status, body)
	}
	return body
}

// replicasOn returns the number of partitions that a node holds, according to its own map.
func (c *cluster) replicasOn(n *localcluster.Node) (count int) {
	c.t.Helper()
	var list struct {
		Partitions []struct{ Members []client.Member }
	}
	must(c.t, "decode", json.Unmarshal(c.request(http.MethodGet, n, "/partitions"), &list))
	for _, p := range list.Partitions {
		if slices.ContainsFunc(p.Members, func(m client.Member) bool { return m.Node == n.ID }) {
			count++
		}
	}
	return count
}

// metric returns the sum of a time series over some nodes.
func (c *cluster) metric(series string, nodes ...*localcluster.Node) (sum float64) {
	c.t.Helper()
	for _, n := range nodes {
		_, rest, _ := strings.Cut(string(c.request(http.MethodGet, n, "/metrics")), "\n"+series+" ")
		var value float64
		_, err := fmt.Sscan(rest, &value)
		must(c.t, series, err)
		sum += value
	}
	return sum
}

// sentMiB returns how much the nodes have sent to new replicas, as snapshots or as log entries.
func (c *cluster) sentMiB(nodes ...*localcluster.Node) float64 {
	return c.metric(`kvstore_migration_bytes_total{direction="out"}`, nodes...) / mib
}

// snapshotMiB returns how much a node has received as snapshots.
func (c *cluster) snapshotMiB(n *localcluster.Node) float64 {
	return c.metric(`kvstore_migration_bytes_total{direction="in"}`, n) / mib
}

func dataDir(n *localcluster.Node) string { return filepath.Join(n.DataDir, "kv", "data") }

// storedMiB returns the disk space that the data of the nodes take, without their logs.
func storedMiB(nodes ...*localcluster.Node) (sum float64) {
	for _, n := range nodes {
		sum += allocatedMiB(dataDir(n))
	}
	return sum
}

func allocatedMiB(dir string) (sum float64) {
	for _, path := range filesIn(dir) {
		var stat syscall.Stat_t
		if syscall.Stat(path, &stat) == nil {
			sum += float64(stat.Blocks) * 512 / mib
		}
	}
	return sum
}

// filesIn lists the files below a directory. It ignores errors, because a node deletes files at any time.
func filesIn(dir string) (paths []string) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, _ error) error {
		if entry != nil && entry.Type().IsRegular() {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}
