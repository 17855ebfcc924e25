package replica_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// writePause is the time between two writes of a client under load.
const writePause = 10 * time.Millisecond

// writer writes increasing numbers to one key and records the outcomes.
type writer struct {
	key     string
	acked   int
	unknown map[int]bool
}

// write writes n through any of the nodes that are up.
func (w *writer) write(t *testing.T, n int, up []*storetest.Node) {
	p := up[n%len(up)]
	if _, err := p.Request(t.Context(), http.MethodPut, w.key, strconv.Itoa(n)); err != nil {
		w.unknown[n] = true
	} else {
		w.acked = n
	}
}

// check reads the key. It must have the last acknowledged value, or one whose
// outcome is unknown, because such a write may be executed late.
func (w *writer) check(t *testing.T, p *storetest.Node) {
	t.Helper()
	got, err := p.Request(t.Context(), http.MethodGet, w.key, "")
	if err != nil {
		t.Errorf("get %s: %v", w.key, err)
		return
	}
	if n, err := strconv.Atoi(got); err != nil || n != w.acked && !w.unknown[n] {
		t.Errorf("%s is %q; acknowledged was %d, unknown are %v", w.key, got, w.acked, slices.Sorted(maps.Keys(w.unknown)))
	}
}

// Each node is killed in turn while clients write. No acknowledged write is
// lost.
func TestKillsUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids := []string{"a", "b", "c"}
		c := storetest.NewControl(t, 4, ids...)
		nodes := storetest.Start(t, c, ids...)
		writers := make([]*writer, 8)
		for i := range writers {
			writers[i] = &writer{key: fmt.Sprint("key ", i), unknown: map[int]bool{}}
		}
		for round, victim := range ids {
			var up []*storetest.Node
			for _, id := range ids {
				if id != victim {
					up = append(up, nodes[id])
				}
			}
			stop := make(chan struct{})
			var busy sync.WaitGroup
			for _, w := range writers {
				busy.Go(func() {
					for n := round * 1_000_000; ; n++ {
						w.write(t, n, up)
						select {
						case <-stop:
							return
						case <-time.After(writePause):
						}
					}
				})
			}
			<-time.After(5 * writePause)
			nodes[victim].Kill()
			c.Depose(victim)
			c.WaitInSync(t, 2)
			nodes[victim].Start()
			c.WaitInSync(t, 3)
			close(stop)
			busy.Wait()
			for _, w := range writers {
				w.check(t, nodes[victim])
			}
		}
		c.Elect(t, "a")
		for _, w := range writers {
			if w.acked < 2_000_000 {
				t.Errorf("%s: nothing was acknowledged in the last round", w.key)
			}
			w.check(t, nodes["b"])
		}
	})
}
