package golden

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

	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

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

func (in *interrupter) decide(c inject.Call) syscall.Errno {
	in.mu.Lock()
	defer in.mu.Unlock()
	kind := string(c.Op) + " " + numbered.ReplaceAllString(c.Path, "N")
	if c.Op == inject.Remove {
		kind = filepath.Dir(kind)
	}
	changes := []inject.Op{inject.Write, inject.Rename, inject.Remove}
	if in.node == nil || !slices.Contains(changes, c.Op) || !conversionFile.MatchString(c.Path) || slices.Contains(in.hit, kind) {
		return 0
	}
	// The node survives these errors and finishes, so later steps would get no turn.
	if in.errno != 0 && (c.Op == inject.Remove || badgerFile.MatchString(c.Path)) {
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

func TestConversionIsInterruptedAtEveryStep(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Met(t, inject.LacksForFileFaults())
	for name, errno := range map[string]syscall.Errno{"SIGKILL": 0, "ENOSPC": syscall.ENOSPC} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := &interrupter{errno: errno}
			injector, err := inject.NewInjector(in.decide)
			must(t, "injector", err)
			t.Cleanup(func() { must(t, "close the injector", injector.Close()) })
			c, data := unpackSingle(t, "single-killed", t.TempDir(), "2", localcluster.Place{Enter: injector.Enter()})
			n := c.Nodes()[0]
			for starts := 0; len(in.arm(n)) == starts; starts++ {
				listening := c.logged("node is listening")
				_ = n.Start(c.ctx)
				await.True(t, "the node to exit or run", func() bool { return !n.Running() || c.logged("node is listening") > listening })
				if n.Running() {
					break
				}
			}
			hit := in.arm(nil)
			t.Logf("%d interruptions", len(hit))
			for _, step := range []string{"/kv/log", "/converting/log", "/kv/data", "/converting/data", "/raft.db.next", "/clusterkit.json.N.tmp"} {
				if !slices.ContainsFunc(hit, func(h string) bool { return strings.HasPrefix(h, "rename") && strings.HasSuffix(h, step) }) {
					t.Fatalf("the rename of %s was not interrupted:\n%s", step, strings.Join(hit, "\n"))
				}
			}
			must(t, "wait", c.WaitInSync(c.ctx))
			c.checkStore(data)
			if _, err := os.Stat(filepath.Join(n.DataDir, "kv", "converting")); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the old files are left: %v", err)
			}
		})
	}
}

func TestConversionOnAFullDisk(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Met(t, inject.LacksForDisks(t.Context()))
	const size = 800 << 20
	dir := filepath.Join(t.TempDir(), "disk")
	d, err := inject.NewDisk(t.Context(), dir, inject.ImageDir(t.TempDir(), size), size)
	must(t, "disk", err)
	t.Cleanup(func() { must(t, "close the disk", d.Close()) })
	c, data := unpackSingle(t, "single-killed", dir, "2", localcluster.Place{})
	dataDir := c.Nodes()[0].DataDir
	before := harness.Files(t, dataDir)
	for _, free := range []int64{140 << 20, 20 << 20, 0} {
		must(t, "fill", d.Fill(free))
		c.wantExit(0, "MiB free")
		if !maps.Equal(before, harness.Files(t, dataDir)) {
			t.Fatalf("with %d bytes free, the node has changed its directory", free)
		}
		must(t, "free", d.Free())
	}
	c.startAll()
	c.checkStore(data)
}
