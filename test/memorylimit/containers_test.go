package memorylimit

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	program   = flag.String("kvnode", "", "static kvnode to test, instead of that of this tree")
	nodeCount = flag.Int("nodes", 1, "number of nodes")
	limit     = flag.String("limit", "256m", "memory limit of each container, which is also the node's budget")
	firstPort = flag.Int("first-port", 0, "first of the ports that the nodes use; 0 chooses free ones")
)

// node is a kvnode in a container. It listens on the loopback interface of the host.
type node struct {
	container, httpAddr, redisAddr string
}

// docker runs a Docker command, and returns its output.
func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// buildImage returns the name of a new image that has only kvnode.
func buildImage(t *testing.T) string {
	t.Helper()
	supported, err := exec.Command("docker", "info", "--format", "{{.MemoryLimit}}").Output()
	if runtime.GOOS != "linux" || err != nil || strings.TrimSpace(string(supported)) != "true" {
		need.Missing(t, "the test needs Docker on Linux, with support for memory limits")
	}
	path := *program
	if path == "" {
		t.Setenv("CGO_ENABLED", "0")
		path = gobuild.Program(t, "cmd/kvnode")
	}
	archive := filepath.Join(t.TempDir(), "image.tar")
	if out, err := exec.Command("tar", "-C", filepath.Dir(path), "-cf", archive, "kvnode").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	image := "clusterkit-memorylimit-" + strings.ToLower(rand.Text())
	docker(t, "import", archive, image)
	t.Cleanup(func() { docker(t, "rmi", image) })
	return image
}

// createContainer creates a container for kvnode with a memory limit and no swap.
func createContainer(t *testing.T, image, name, memory string, options ...string) {
	t.Helper()
	args := []string{"create", "--name", name, "--memory", memory, "--memory-swap", memory, "--volume", "/data", "--env", "DATA_DIR=/data"}
	args = append(args, options...)
	docker(t, append(args, image, "/kvnode")...)
	t.Cleanup(func() { docker(t, "rm", "--force", "--volumes", name) })
}

// requireEnforcedLimit shows that the kernel kills a node that exceeds its limit. Otherwise the test could not fail.
func requireEnforcedLimit(t *testing.T, image string) {
	t.Helper()
	tiny := node{container: image + "-tiny"}
	createContainer(t, image, tiny.container, "8m", "--network", "none")
	docker(t, "start", tiny.container)
	await.True(t, "the kernel kills a node with 8 MiB", func() bool { return tiny.state(t, "ExitCode") == "137" })
}

// createCluster creates the containers of a cluster. Several nodes keep two replicas of each partition, so
// that each node reads some keys itself, and forwards the requests for others.
func createCluster(t *testing.T, image string) (nodes []node) {
	t.Helper()
	port := *firstPort
	nextAddr := func() string {
		if port == 0 {
			return freeport.Addr(t)
		}
		port++
		return fmt.Sprintf("127.0.0.1:%d", port-1)
	}
	for i := range *nodeCount {
		id := fmt.Sprintf("node-%d", i+1)
		n := node{container: image + "-" + id, httpAddr: nextAddr(), redisAddr: nextAddr()}
		join := "BOOTSTRAP=true"
		if i > 0 {
			join = "JOIN_ADDR=" + nodes[0].httpAddr
		}
		options := []string{"--network", "host"}
		for _, setting := range []string{
			"NODE_ID=" + id, join, "INSECURE=true", "LEASE_DURATION=10s", "REPLICATION_FACTOR=" + strconv.Itoa(min(2, *nodeCount)),
			"HTTP_ADDR=" + n.httpAddr, "RESP_ADDR=" + n.redisAddr, "RAFT_ADDR=" + nextAddr(),
		} {
			options = append(options, "--env", setting)
		}
		createContainer(t, image, n.container, *limit, options...)
		nodes = append(nodes, n)
	}
	return nodes
}

// start starts the nodes that do not run, and waits until all partitions answer.
func start(t *testing.T, nodes []node) {
	t.Helper()
	for _, n := range nodes {
		docker(t, "start", n.container)
	}
	for _, n := range nodes {
		await.Within(t, 2*time.Minute, n.container+" serves", func() error {
			return httpRead{method: http.MethodGet, path: "/v1/count?prefix=none"}.run(t.Context(), n)
		})
	}
}

// awaitBalance waits until the nodes that have joined have their partitions.
func awaitBalance(t *testing.T, n node) {
	t.Helper()
	wait := exec.Command(gobuild.Program(t, "cmd/kvctl"), "--endpoints", n.httpAddr, "cluster", "wait", "--for", "balanced")
	if out, err := wait.CombinedOutput(); err != nil {
		t.Fatalf("kvctl cluster wait: %v\n%s", err, out)
	}
}

// checkQuotaIsFree returns an error if the node reports that requests hold a part of its memory quota.
func (n node) checkQuotaIsFree() error {
	response, err := http.Get("http://" + n.httpAddr + "/metrics")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	if used := usedQuota.Find(metrics); used != nil {
		return errors.New(string(used))
	}
	return err
}

var usedQuota = regexp.MustCompile(`(?m)^kvstore_memory_quota_used_bytes [^0].*`)

func (n node) state(t *testing.T, field string) string {
	t.Helper()
	return docker(t, "inspect", "--format", "{{.State."+field+"}}", n.container)
}

// peakMemory samples the anonymous memory of some processes until the context ends, and returns the highest
// value in MiB. The kernel can reclaim the rest of their memory. The result is 0 if /proc lacks the processes.
func peakMemory(ctx context.Context, pids []string) (peak int) {
	for {
		for _, pid := range pids {
			status, _ := os.ReadFile("/proc/" + pid + "/status") // the process may have been killed
			_, line, _ := strings.Cut(string(status), "RssAnon:")
			var kib int
			if _, err := fmt.Sscan(line, &kib); err == nil {
				peak = max(peak, kib>>10)
			}
		}
		if sleep.For(ctx, 20*time.Millisecond) != nil {
			return peak
		}
	}
}
