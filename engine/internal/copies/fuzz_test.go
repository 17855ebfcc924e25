package copies

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

// FuzzReadChunk sends arbitrary chunks to the target of a copy. Whatever length
// a chunk announces, the target allocates at most a small multiple of the bytes
// that arrive.
func FuzzReadChunk(f *testing.F) {
	chunk := []byte("a chunk")
	f.Add(chunk, int64(len(chunk)))
	f.Add(chunk, int64(maxChunkBytes))
	f.Add(chunk, int64(-1))
	s := &source{manager: newManager(f, migration.Settings{}), heard: func() {}}
	r := &chunkReader{from: s, cancel: func() {}}
	f.Fuzz(func(t *testing.T, b []byte, length int64) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _ = r.read(t.Context(), bytes.NewReader(b), length, nil)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > uint64(64*len(b)+256<<10) {
			t.Errorf("%d bytes made it allocate %d", len(b), used)
		}
	})
}
