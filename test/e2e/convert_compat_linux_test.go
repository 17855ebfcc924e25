//go:build compat

package e2e

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/faults/disk"
	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// crashedOldNode returns a single killed node of release 0.0.1, with keys in tables and in its log.
func crashedOldNode(t *testing.T, place localcluster.Place) *oldCluster {
	t.Helper()
	c := harness.New(t, localcluster.Options{
		Nodes: 1, Env: []string{"PARTITION_COUNT=2", "COMPANION=false"},
		Place: func(string) (localcluster.Place, error) { return place, nil },
	})
	o := startOld(t, c)
	o.flush()
	o.startAll(o.old)
	o.grow()
	must(t, "kill", o.KillAll(o.ctx))
	return o
}

// interrupter hits one change of a file in each start: the first of a kind that it has not hit.
type interrupter struct {
	mu    sync.Mutex
	node  *localcluster.Node // nil after the hit
	errno syscall.Errno      // 0 kills the process
	hit   []string
}

var (
	conversionFile = regexp.MustCompile(`/kv/(log|data)$|/kv/converting|raft\.db\.next|clusterkit-converted|clusterkit\.json`)
	badgerFile     = regexp.MustCompile(`/converting/(view|data/[^v])`)
	numbered       = regexp.MustCompile(`[0-9][0-9a-f]*`)
)

func (in *interrupter) decide(c filefault.Call) syscall.Errno {
	in.mu.Lock()
	defer in.mu.Unlock()
	kind := string(c.Op) + " " + numbered.ReplaceAllString(c.Path, "N")
	if c.Op == filefault.Remove {
		kind = filepath.Dir(kind)
	}
	changes := []filefault.Op{filefault.Write, filefault.Rename, filefault.Remove}
	if in.node == nil || !slices.Contains(changes, c.Op) || !conversionFile.MatchString(c.Path) || slices.Contains(in.hit, kind) {
		return 0
	}
	// The node survives these errors and finishes, so later steps would get no turn.
	if in.errno != 0 && (c.Op == filefault.Remove || badgerFile.MatchString(c.Path)) {
		return 0
	}
	node := in.node
	in.node, in.hit = nil, append(in.hit, kind)
	if in.errno != 0 {
		return in.errno
	}
	if pid := node.PID(); pid > 0 {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	return syscall.EIO
}

// arm sets the node to hit, and returns the hits so far.
func (in *interrupter) arm(n *localcluster.Node) []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.node = n
	return slices.Clone(in.hit)
}

func TestCompatConversionIsInterruptedAtEveryStep(t *testing.T) {
	t.Parallel()
	if why := filefault.Lacks(); why != "" {
		t.Skip(why)
	}
	for name, errno := range map[string]syscall.Errno{"SIGKILL": 0, "ENOSPC": syscall.ENOSPC} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := &interrupter{errno: errno}
			injector, err := filefault.New(in.decide)
			must(t, "injector", err)
			t.Cleanup(func() { must(t, "close the injector", injector.Close()) })
			o := crashedOldNode(t, localcluster.Place{Enter: injector.Enter()})
			n := o.Nodes()[0]
			for starts := 0; len(in.arm(n)) == starts; starts++ {
				listening := o.logged("node is listening")
				_ = o.start(0, kvnode)
				await.True(t, "the node to end or run", func() bool { return !n.Running() || o.logged("node is listening") > listening })
				if n.Running() {
					break
				}
			}
			hit := in.arm(nil)
			t.Logf("%d interruptions", len(hit))
			for _, step := range []string{"/kv/log", "/converting/log", "/kv/data", "/converting/data", "/raft.db.next", "/clusterkit.json.N"} {
				if !slices.ContainsFunc(hit, func(h string) bool { return strings.HasPrefix(h, "rename") && strings.HasSuffix(h, step) }) {
					t.Fatalf("the rename of %s was not interrupted:\n%s", step, strings.Join(hit, "\n"))
				}
			}
			must(t, "wait", o.WaitInSync(o.ctx))
			o.check()
			if _, err := os.Stat(filepath.Join(n.DataDir, "kv", "converting")); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the old files are left: %v", err)
			}
		})
	}
}

func TestCompatConversionOnAFullDisk(t *testing.T) {
	t.Parallel()
	if why := disk.Lacks(t.Context()); why != "" {
		t.Skip(why)
	}
	const size = 800 << 20
	dir := filepath.Join(t.TempDir(), "disk")
	d, err := disk.New(t.Context(), dir, disk.ImageDir(t.TempDir(), size), size)
	must(t, "disk", err)
	t.Cleanup(func() { must(t, "close the disk", d.Close()) })
	dataDir := filepath.Join(dir, "node")
	o := crashedOldNode(t, localcluster.Place{DataDir: dataDir})
	before := filesIn(t, dataDir)
	for _, free := range []int64{140 << 20, 20 << 20, 0} {
		must(t, "fill", d.Fill(free))
		o.refuses(0, kvnode, "MiB free")
		if !maps.Equal(before, filesIn(t, dataDir)) {
			t.Fatalf("with %d bytes free, the node has changed its directory", free)
		}
		must(t, "free", d.Free())
	}
	o.startAll(o.old)
	o.grow()
	must(t, "stop", o.StopAll(o.ctx))
	o.startAll(kvnode)
	o.check()
}
