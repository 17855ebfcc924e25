//go:build bench

package bench

import (
	"cmp"
	"context"
	"flag"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

var (
	roundsFlag   = flag.Int("rounds", 0, "number of runs, kills or handovers (default: depends on the benchmark)")
	durationFlag = flag.Duration("duration", 0, "measured time of each run, where that is fixed (default: depends on the benchmark)")
	programDir   = flag.String("programs", "", "absolute directory of the kvnode and kvctl to measure (default: those of this tree)")
	nodeEnv      = flag.String("env", "", "more settings for the nodes, as NAME=value separated by spaces")
)

const (
	mib     = 1 << 20
	million = 1_000_000
	// testTimeout limits the life of a cluster.
	testTimeout = 2 * time.Hour
)

func TestMain(m *testing.M) {
	harness.Prepare()
	flag.Parse()
	if *roundsFlag < 0 || *durationFlag < 0 {
		log.Fatalf("-rounds is %d and -duration is %v: use positive values", *roundsFlag, *durationFlag)
	}
	harness.ProgramDir = *programDir
	harness.Env = strings.Fields(*nodeEnv)
	code := m.Run()
	if err := results.WriteMarkdown(os.Stdout); err != nil {
		log.Fatal(err)
	}
	os.Exit(code)
}

// rounds returns the number of the flag -rounds, or else the usual one.
func rounds(usual int) int { return cmp.Or(*roundsFlag, usual) }

// duration returns the time of the flag -duration, or else the usual one.
func duration(usual time.Duration) time.Duration { return cmp.Or(*durationFlag, usual) }

// startBalanced starts a cluster, and waits until no partition moves.
func startBalanced(t *testing.T, nodes int, env ...string) (context.Context, *localcluster.Cluster) {
	t.Helper()
	ctx := harness.Within(t, testTimeout)
	c := harness.StartCluster(t, ctx, nodes, env...)
	harness.WaitBalanced(t, ctx, c)
	return ctx, c
}

// pause waits for d while a load continues, and returns the time at the end.
func pause(t *testing.T, ctx context.Context, d time.Duration) time.Time {
	t.Helper()
	must(t, "pause", sleep.ForCause(ctx, d))
	return time.Now()
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
