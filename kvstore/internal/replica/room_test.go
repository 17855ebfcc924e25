package replica_test

import (
	"encoding/binary"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// gate holds requests until the test lets them pass one at a time. It signals
// each request that arrives.
type gate struct{ came, pass chan struct{} }

func newGate() gate { return gate{make(chan struct{}, 100), make(chan struct{}, 100)} }

// before holds the requests for chunks. Each gets a series of one chunk.
func (g gate) before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			g.came <- struct{}{}
			select {
			case <-g.pass:
			case <-r.Context().Done():
				return
			}
		}
		next.ServeHTTP(&firstChunkWriter{ResponseWriter: w}, r)
	})
}

// firstChunkWriter ends a series after its first chunk. The first write is the length of that chunk.
type firstChunkWriter struct {
	http.ResponseWriter
	begun bool
	left  int
}

func (w *firstChunkWriter) Write(p []byte) (int, error) {
	switch {
	case !w.begun:
		w.begun = true
		w.left = int(binary.LittleEndian.Uint32(p))
	case w.left == 0:
		return 0, io.ErrClosedPipe
	default:
		w.left -= len(p)
	}
	return w.ResponseWriter.Write(p)
}

// A copy leaves enough disk space for writes. While it waits for space, it says
// so, whatever the source sends. Then it continues where it was.
func TestCopiesWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, largeItems, large)
		chunks := newGate()
		nodes["a"].WrapSnapshots = chunks.before
		for _, id := range []string{"a", "b"} {
			nodes[id].Start()
		}
		nodes["a"].Throttle(512 << 10) // chunks of a quarter of a megabyte
		target := nodes["c"]
		target.Start()
		waits := func() bool {
			m := target.Migration()
			return m.Phase == "copying snapshot" && strings.Contains(m.Waiting, "space")
		}

		chunks.pass <- struct{}{}
		await.True(t, "a part is there", func() bool { return target.Migration().Bytes > 0 })
		had := target.Migration().Bytes
		<-chunks.came
		target.Disk.SetFree(engine.WriteReserve + 64<<20)
		<-chunks.came
		chunks.pass <- struct{}{}
		<-chunks.came // so the last chunk has arrived
		await.True(t, "the copy waits for space", waits)
		chunks.pass <- struct{}{}
		<-chunks.came
		if m := target.Migration(); !waits() || m.Bytes != had {
			t.Errorf("without space, and with a source that sends, it is shown as %+v", m)
		}
		target.Disk.SetFree(0)
		await.True(t, "it waits for space no longer", func() bool { return !waits() && target.Migration().Bytes > had })
		close(chunks.pass)
		c.WaitInSync(t, 3)
		if failures := target.Metric("kvstore_migration_failures_total", ""); failures != 0 {
			t.Errorf("%v attempts have failed", failures)
		}
		c.Elect(t, "c")
		target.Want("old 0", string(large(0)))
		target.Want("old 599", string(large(largeItems-1)))
	})
}

// A replica that catches up by log also reports that it waits for space.
func TestCatchingUpWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		target := nodes["c"]
		target.Disk.SetFree(almostNothing)
		leavesWhenFull(t, c, nodes["a"])
		await.True(t, "it waits for space", func() bool {
			m := target.Migration()
			return m.Phase == "catching up by log" && strings.Contains(m.Waiting, "space")
		})
		target.Disk.SetFree(0)
		c.WaitInSync(t, 3)
	})
}
