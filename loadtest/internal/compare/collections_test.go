package compare

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/workers"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

func TestCollectionsMustChangeOnceForEachOperation(t *testing.T) {
	sent := timing.Result{Totals: timing.Totals{Acknowledged: 5, Failed: 1}}
	for length, holds := range map[int]bool{4: false, 5: true, 6: true, 7: false} {
		if err := command("HSET").collections().checkLength(length, sent); (err == nil) != holds {
			t.Errorf("%d fields: %v", length, err)
		}
		lists := command("RPOP" + spreadSuffix).collections()
		lists.filled = 100
		if err := lists.checkLength(100-length, sent); (err == nil) != holds {
			t.Errorf("%d pops: %v", length, err)
		}
	}
}

func TestAPopOfAnEmptyListDoesNotCount(t *testing.T) {
	values := newKeySpace(1, MinValueBytes).newValueBuffer()
	replies := string(appendWord(nil, values.of(""))) + "$-1\r\n"
	got := untilBroken(t, command("RPOP").collections().caller(new(atomic.Int64), values, scripted(replies, false)))
	if got.Measured != 1 || !errors.Is(got.FirstError, errEmptyList) {
		t.Errorf("%d succeeded, error %v", got.Measured, got.FirstError)
	}
}

func TestQueueFiguresFollowTheTable(t *testing.T) {
	r := newResult(Options{Groups: []string{"sidekiq", "celery", sizesGroup}, Elements: 1_000_000}, 1)
	r.libraries[workers.Celery] = foundLibrary{err: errors.New("no Celery")}
	const ms = float64(time.Millisecond)
	r.sizeRow("RPOP").times = [2][]float64{{ms, 2 * ms, 9 * ms}, {3 * ms, 3 * ms, ms}}
	checkText(t, r, "NOT RUN: requires --redis", "NOT RUN: no Celery", "1,000,000 elements", "RPOP 2ms 3ms 1.50 3")
}
