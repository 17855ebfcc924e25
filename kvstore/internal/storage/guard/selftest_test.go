package guard

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestThisBadgerPassesTheSelfTest(t *testing.T) {
	learned, err := learnFormats()
	must(t, err)
	if !strings.Contains(learned.tableBuilt, "Added %d keys") || !strings.Contains(learned.compactionDone, "DONE") {
		t.Errorf("the guard would follow %+v", learned)
	}
}

// Another version of Badger may report a failed compaction with other arguments.
func TestCompactionThatFailsInAnUnknownWayBlocksNoOther(t *testing.T) {
	w := newWorld(t)
	w.stallTimeout = time.Millisecond
	w.Debugf(w.formats.tableBuilt, 1, uint64(10))
	w.Warningf("something has failed: %v", errors.New("no space"))
	w.Debugf(w.formats.tableBuilt, 0, uint64(10)) // it waits for its turn
	w.Warningf("compactor %d has failed: %v", 0, errors.New("no space"))
	if !w.Pause() {
		t.Error("the tables count as checked")
	}
}
