package scenarios

import (
	"bytes"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestWatchesThatCatchUpShareTheMemoryQuota(t *testing.T) {
	need.FullSpeed(t)
	const budget, watches = 128 << 20, 30
	run(t, oneCopy(budget), func(t *testing.T, w *world) {
		w.settle()
		var cursor string
		for event, err := range w.kv.Watch(t.Context(), "key/", "") {
			must(t, "watch", err)
			cursor = event.Cursor
			break
		}
		keys := keysInOrder("key/", 4)
		for _, key := range keys {
			_, err := w.kv.Set(t.Context(), key, bytes.Repeat([]byte("v"), 900_000))
			must(t, "set", err)
		}

		var readers sync.WaitGroup
		for range watches {
			readers.Go(func() {
				changes := 0
				for event, err := range w.kv.Watch(t.Context(), "key/", cursor) {
					if err != nil {
						t.Errorf("after %d changes: %v", changes, err)
						return
					}
					changes += len(event.Changes)
					if changes >= len(keys) {
						return
					}
					<-time.After(time.Second)
				}
			})
		}
		<-time.After(time.Second / 2)
		if used := w.clusterMetric("kvstore_memory_quota_used_bytes"); used == 0 || used > 3*budget/16 {
			t.Errorf("the slow watches hold %.0f bytes of the quotas", used)
		}
		readers.Wait()
	})
}

func TestEveryBatchRouteRejectsTooManyItemsWith413(t *testing.T) {
	run(t, oneCopy(128<<20), func(t *testing.T, w *world) {
		w.settle()
		overLimit := func(item string, limit int) string { return "[" + strings.Repeat(item+",", limit) + item + "]" }
		for path, body := range map[string]string{
			kvwire.PathMGet:     `{"keys":` + overLimit(`"k"`, api.MaxLargeBatchCommands) + `}`,
			kvwire.PathBatch:    `{"commands":` + overLimit(`{"op":"get","key":"k"}`, api.MaxLargeBatchCommands) + `}`,
			kvwire.PathCommands: `{"commands":[` + overLimit(`"k"`, api.MaxLargeCommandItems) + `]}`,
		} {
			status, answer := w.Request("node-1", http.MethodPost, path, body)
			if status != http.StatusRequestEntityTooLarge || strings.Contains(answer, "MEMORY_BUDGET") {
				t.Errorf("%s: status %d: %s", path, status, answer)
			}
		}
	})
}
