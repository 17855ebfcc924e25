package db

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// repairWatches tells the pages that are being read which keys were repaired meanwhile. A page takes
// longer than a single key, so it could starve if every repair of a catch-up restarted it.
// The zero value is ready for use.
type repairWatches struct {
	mu     sync.Mutex
	active map[*repairWatch]bool
}

// repairWatch has the lowest key from start on that was repaired, or "". A page does not know its end
// in advance.
type repairWatch struct{ start, lowest string }

func (ws *repairWatches) begin(start string) *repairWatch {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.active == nil {
		ws.active = map[*repairWatch]bool{}
	}
	w := &repairWatch{start: start}
	ws.active[w] = true
	return w
}

func (ws *repairWatches) end(w *repairWatch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.active, w)
}

// record must be called before the repaired keys become clean.
func (ws *repairWatches) record(keys []string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for w := range ws.active {
		for _, key := range keys {
			if key >= w.start && (w.lowest == "" || key < w.lowest) {
				w.lowest = key
			}
		}
	}
}

// hasSeen reports whether a key of a span was repaired. The watch has ended, and the span has its start.
func (w *repairWatch) hasSeen(span appdata.Span) bool {
	return w.lowest != "" && span.Contains(w.lowest)
}
