//go:build bench

package bench

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var memoryLimit = flag.String("memory", "512m", "memory limit of each container")

// nodeSettings are the variables that package localcluster and startCluster set for a node.
var nodeSettings = []string{
	"NODE_ID", "HTTP_ADDR", "RESP_ADDR", "RAFT_ADDR", "DATA_DIR", "BOOTSTRAP", "JOIN_ADDR",
	"PARTITION_COUNT", "REPLICATION_FACTOR",
}

// containers runs the nodes of one cluster in containers with a memory limit and no swap.
// The image is empty: programs and data are directories of the host.
type containers struct {
	t     *testing.T
	image string
	dir   string
}

func newContainers(t *testing.T) containers {
	t.Helper()
	supported, err := exec.Command("docker", "info", "--format", "{{.MemoryLimit}}").Output()
	if err != nil || strings.TrimSpace(string(supported)) != "true" {
		need.Missing(t, "the benchmark needs Docker, with support for memory limits")
	}
	c := containers{t: t, image: fmt.Sprintf("clusterkit-bulk-%x", rand.Uint64()), dir: t.TempDir()}
	archive := filepath.Join(c.dir, "image.tar")
	run(t, "tar", "-cf", archive, "--files-from", os.DevNull)
	run(t, "docker", "import", archive, c.image)
	t.Cleanup(func() {
		for id := range strings.FieldsSeq(run(t, "docker", "ps", "--quiet", "--filter", "name="+c.image)) {
			run(t, "docker", "rm", "--force", id)
		}
		run(t, "docker", "rmi", "--force", c.image)
	})
	return c
}

func (c containers) name(node string) string { return c.image + "-" + node }

// place is for [localcluster.Options]. The node's process is then a docker command that ends with the container.
func (c containers) place(node string) (localcluster.Place, error) {
	command := []string{
		"docker", "run", "--rm", "--name", c.name(node), "--network", "host", "--user", strconv.Itoa(os.Getuid()),
		"--memory", *memoryLimit, "--memory-swap", *memoryLimit,
	}
	for _, path := range slices.Compact([]string{c.dir, harness.Program(c.t, "kvnode"), writer(c.t)}) {
		command = append(command, "--volume", path+":"+path)
	}
	for _, setting := range slices.Concat(nodeSettings, harness.Env) {
		command = append(command, "--env", setting)
	}
	return localcluster.Place{Enter: append(command, c.image), DataDir: filepath.Join(c.dir, node)}, nil
}

// pids returns the IDs of the processes in the containers of the running nodes.
func (c containers) pids(nodes []*localcluster.Node) (all []int) {
	c.t.Helper()
	for _, n := range nodes {
		if !n.Running() {
			continue
		}
		listing := run(c.t, "docker", "top", c.name(n.ID), "-o", "pid")
		for _, field := range strings.Fields(listing)[1:] {
			pid, err := strconv.Atoi(field)
			must(c.t, "process ID", err)
			all = append(all, pid)
		}
	}
	return all
}

// peakMemory returns the most anonymous memory that one of the processes has until the context
// ends, in MiB. The kernel can reclaim the rest of their memory.
func peakMemory(ctx context.Context, pids []int) float64 {
	peaks := make([]uint64, len(pids))
	var samplers sync.WaitGroup
	for i, pid := range pids {
		samplers.Go(func() {
			peak, _ := timing.PeakMemory(ctx, pid) // a decommissioned node ends meanwhile
			peaks[i] = peak.Anonymous
		})
	}
	samplers.Wait()
	return float64(slices.Max(peaks)) / mib
}

// evictFiles removes the nodes' files from the page cache. Otherwise a node could read pages that
// count towards the limit of an earlier container.
func (c containers) evictFiles() {
	c.t.Helper()
	evictFiles(c.t, c.dir)
}

// evictFiles removes the files below a directory from the page cache.
func evictFiles(t *testing.T, dir string) {
	t.Helper()
	syscall.Sync()
	for _, path := range filesIn(dir) {
		file, err := os.Open(path)
		if err != nil {
			continue // the node has deleted it
		}
		must(t, "evict", unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
		must(t, "close", file.Close())
	}
}

// deviceReads returns the number and the size of all reads from the disk of the nodes, by any process.
func (c containers) deviceReads() (count, mebibytes float64) {
	c.t.Helper()
	var dir unix.Stat_t
	must(c.t, "stat", unix.Stat(c.dir, &dir))
	stats, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(dir.Dev), unix.Minor(dir.Dev)))
	must(c.t, "TMPDIR must be on a block device", err)
	var merged, sectors float64
	_, err = fmt.Sscan(string(stats), &count, &merged, &sectors)
	must(c.t, "disk statistics", err)
	return count, sectors * 512 / mib
}
