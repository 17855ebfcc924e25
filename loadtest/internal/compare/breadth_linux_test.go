package compare

import (
	"io"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// A row that fails, for example because a reply has changed, fails this test.
func TestEachRowOfBreadthRuns(t *testing.T) {
	need.FullSpeed(t)
	b := &breadth{inputs: inputs{keyShapes[1], 0.01, 0.5, 0.5}, filter: regexp.MustCompile("")}
	b.Options = Options{Binary: gobuild.Program(t, "cmd/kvnode"), Rounds: 1, Duration: 50 * time.Millisecond, Progress: io.Discard}
	b.Valkey, _ = exec.LookPath("valkey-server") // a missing peer is left out
	b.Etcd, _ = exec.LookPath("etcd")
	b.run(t)
	rows := 0
	for _, s := range sections {
		rows += len(s.rows)
	}
	if len(b.outcomes) != rows {
		t.Errorf("%d of %d rows have run", len(b.outcomes), rows)
	}
}
