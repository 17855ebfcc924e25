package bulk

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
)

var (
	figures    = flag.Bool("figures", false, "run the benchmarks")
	keyCount   = flag.Int("keys", 0, "number of keys (default: depends on the test)")
	valueBytes = flag.Int("value-bytes", 0, "size of the values (default: depends on the test)")
	partitions = flag.Int("partitions", 16, "number of partitions")
	rounds     = flag.Int("rounds", 3, "number of alternating runs")
	programDir = flag.String("programs", "", "absolute directory of the kvnode and kvctl to measure (default: those of this tree)")
	writerDir  = flag.String("written-by", "", "absolute directory of the kvnode that writes the data (default: the measured one)")
	nodeEnv    = flag.String("env", "", "more settings for the nodes, as NAME=value separated by spaces")
)

const (
	mib = 1 << 20
	// stepTimeout limits each wait for the cluster, and testTimeout the life of a cluster.
	stepTimeout = 20 * time.Minute
	testTimeout = 2 * time.Hour
)

func TestMain(m *testing.M) {
	code := m.Run()
	results.print(os.Stdout)
	os.Exit(code)
}

func needFigures(t *testing.T) {
	t.Helper()
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
}

// program returns the path of the kvnode or kvctl to measure.
func program(t *testing.T, name string) string {
	t.Helper()
	if *programDir != "" {
		return filepath.Join(*programDir, name)
	}
	return gobuild.Program(t, "cmd/"+name)
}

// writer returns the path of the kvnode that writes the data.
func writer(t *testing.T) string {
	t.Helper()
	if *writerDir != "" {
		return filepath.Join(*writerDir, "kvnode")
	}
	return program(t, "kvnode")
}

// run runs a program that must succeed, and returns its output. It also works during a cleanup.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), stepTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// seconds returns how long step takes.
func seconds(step func()) float64 {
	began := time.Now()
	step()
	return time.Since(began).Seconds()
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
