package backlogs

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"
)

var (
	all       = flag.Bool("all", false, "also run the libraries for PHP, Python and Ruby, and the bulk operations")
	times     = flag.Int("times", 2, "size of each backlog, as a multiple of the one that exceeds the small limits")
	onRedis   = flag.Bool("redis", false, "test the programs themselves: run them on redis-server, and kill nothing")
	lockedFor = flag.Duration("locked-for", 10*time.Millisecond, "kill the primary when the key of the queue has been locked this long, or else after half of the jobs")
	patience  = flag.Duration("patience", 15*time.Minute, "time for each library")
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
