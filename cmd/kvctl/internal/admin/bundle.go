package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// [WriteBundle] writes the zip file of kvctl debug bundle. It finds the endpoints that respond
// and the nodes of the cluster, chooses a route to each node, and then downloads all files
// concurrently. A file that it cannot get becomes a [BundleGap], and does not stop the others.

const (
	// maxFileBytes limits one file, and maxDownloads the number of files in memory.
	maxFileBytes = 32 << 20
	maxDownloads = 8

	clusterFolder = "cluster/"
	metricsFile   = "metrics.txt"
	settingsFile  = "settings.json"
)

// clusterFiles are requested from one endpoint.
var clusterFiles = []struct {
	name, path string
	needsStore bool
}{
	{"nodes.json", "/cluster", false},
	{"partitions.json", "/partitions", false},
	{"moves.json", "/moves", false},
	{"events.json", kvwire.PathClusterHistory, true},
	{"slow.json", kvwire.PathSlow, true},
	{"busy.json", kvwire.PathBusy + "?" + kvwire.QueryLimit + "=100", true},
}

// reportFiles are requested for each node.
var reportFiles = map[string]diagnostic.Report{
	"health.json":    diagnostic.Health,
	"raft.json":      diagnostic.Raft,
	"map.json":       diagnostic.Map,
	settingsFile:     diagnostic.Config,
	metricsFile:      diagnostic.Metrics,
	"goroutines.txt": diagnostic.Goroutines,
}

// storeFiles are requested for each node of a store. Their routes take [kvwire.QueryNode].
var storeFiles = map[string]string{
	"migrations.json": kvwire.PathMigrations,
	"slow.json":       kvwire.PathSlow,
}

// BundleConfig has what [WriteBundle] needs.
type BundleConfig struct {
	Admin *session.Admin
	// Timeout limits each request. A node gets a quarter of it to show that it responds.
	Timeout time.Duration
	// Status returns the status of the cluster.
	Status func(context.Context) (*client.Status, error)
	// StatusFiles has a function that prints the status for each file name.
	StatusFiles map[string]func(io.Writer, *client.Status) error
}

// collector fills one bundle.
type collector struct {
	BundleConfig
	cluster *cluster
	archive *archive
	// downloads is a semaphore with [maxDownloads] slots.
	downloads chan struct{}
}

// WriteBundle writes a bundle to w. It returns an error unless a node confirms that the user is an administrator.
func WriteBundle(ctx context.Context, w io.Writer, cfg BundleConfig) (Manifest, error) {
	c := &collector{BundleConfig: cfg, downloads: make(chan struct{}, maxDownloads)}
	var err error
	if c.cluster, err = c.discover(ctx); err != nil {
		return Manifest{}, err
	}
	c.archive = newArchive(w, newRedactor(c.Admin.Login), c.Admin.LibraryOnly())
	if c.cluster.noMap != nil {
		c.archive.addGap("nodes/", fmt.Errorf("only the endpoints are included, because none has the list of nodes: %w", c.cluster.noMap))
	}

	var collecting sync.WaitGroup
	collecting.Go(func() { c.collectStatus(ctx) })
	collecting.Go(func() { c.collectClusterSettings(ctx) })
	for _, file := range clusterFiles {
		if !file.needsStore || !c.Admin.LibraryOnly() {
			collecting.Go(func() { c.collect(ctx, clusterFolder+file.name, file.path, c.cluster.addrs()...) })
		}
	}
	for _, n := range c.cluster.nodes {
		collecting.Go(func() { c.collectNode(ctx, n) })
	}
	collecting.Wait()
	if ctx.Err() != nil {
		return Manifest{}, ctx.Err()
	}
	return c.archive.close()
}

func (c *collector) collectStatus(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	status, err := c.Status(ctx)
	if err == nil && status.LibraryOnly {
		omitApplicationErrorsFromStatus(status)
	}
	for name, printStatus := range c.StatusFiles {
		var content bytes.Buffer
		failure := err
		if failure == nil {
			failure = printStatus(&content, status)
		}
		if failure != nil {
			c.archive.addGap(clusterFolder+name, failure)
			continue
		}
		c.archive.add(clusterFolder+name, content.Bytes())
	}
}

func (c *collector) collectNode(ctx context.Context, n bundledNode) {
	folder := nodeFolder(n.ID)
	addr, err := c.findRoute(ctx, n)
	if err != nil {
		c.archive.addGap(folder, err)
		return
	}
	var collecting sync.WaitGroup
	defer collecting.Wait()
	for name, report := range reportFiles {
		collecting.Go(func() { c.collect(ctx, folder+name, reportPath(n, report), addr) })
	}
	if c.Admin.LibraryOnly() {
		return
	}
	ofNode := "?" + url.Values{kvwire.QueryNode: {n.ID}}.Encode()
	for name, path := range storeFiles {
		collecting.Go(func() { c.collect(ctx, folder+name, path+ofNode, addr) })
	}
}

// collect adds a file from the first address that serves it, or else a gap.
func (c *collector) collect(ctx context.Context, name, path string, addrs ...string) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var failure error
	for _, addr := range addrs {
		err := c.download(ctx, name, addr, path)
		if err == nil {
			return
		}
		if failure == nil {
			failure = err
		}
	}
	c.archive.addGap(name, explainTimeout(failure, c.Timeout))
}

// download adds a file from one address. It takes its slot only when the response begins, so nodes that
// hang do not hold up the others.
func (c *collector) download(ctx context.Context, name, addr, path string) error {
	body, err := c.Admin.Download(ctx, addr, path)
	if err != nil {
		return err
	}
	defer body.Close()
	c.downloads <- struct{}{} // the timeouts of the other downloads limit the wait
	defer func() { <-c.downloads }()

	content, err := io.ReadAll(io.LimitReader(body, maxFileBytes+1))
	if err != nil {
		return fmt.Errorf("the response of %s is incomplete: %w", addr, err)
	}
	if len(content) > maxFileBytes {
		return fmt.Errorf("the response of %s exceeds %d MiB", addr, maxFileBytes>>20)
	}
	if strings.HasSuffix(name, ".json") {
		if content, err = c.prepareJSON(content); err != nil {
			return fmt.Errorf("the response of %s is not JSON: %w", addr, err)
		}
		if err := checkCoverage(path, content); err != nil {
			c.archive.addGap(name, err)
		}
	}
	c.archive.add(name, content)
	return nil
}

// prepareJSON returns a response as the bundle stores it.
func (c *collector) prepareJSON(content []byte) ([]byte, error) {
	if c.Admin.LibraryOnly() {
		return omitApplicationErrors(content)
	}
	var indented bytes.Buffer
	err := json.Indent(&indented, content, "", "  ")
	return indented.Bytes(), err
}

// checkCoverage returns an error if a response says that it lacks the data of some nodes.
func checkCoverage(path string, content []byte) error {
	var response struct {
		// Missing has IDs on some routes, and objects with a reason on others.
		Missing []any `json:"missing"`
		// Node and Cluster are those of [api.History].
		Node    string `json:"node"`
		Cluster bool   `json:"cluster"`
	}
	_ = json.Unmarshal(content, &response) // a response of another form lacks nothing
	if path == kvwire.PathClusterHistory && !response.Cluster {
		return fmt.Errorf("it has only the events that %s has seen", response.Node)
	}
	var ids []string
	for _, missing := range response.Missing {
		if object, ok := missing.(map[string]any); ok {
			missing = object["node"]
		}
		ids = append(ids, fmt.Sprint(missing))
	}
	if len(ids) > 0 {
		return fmt.Errorf("it has no data from %s", strings.Join(ids, ", "))
	}
	return nil
}

// explainTimeout replaces the error of an expired context.
func explainTimeout(err error, timeout time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return api.Errorf(api.CodeUnavailable, "no response within %v", timeout)
	}
	return err
}
