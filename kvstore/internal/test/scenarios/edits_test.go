package scenarios

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/redis/go-redis/v9"
)

// Edits of one request share a copy of the string. That must not reach what has been read or copied.
func TestEditsOfAStringLeaveEarlierReadsAndCopiesAlone(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx := t.Context()
		r := w.redisWithoutRetries(w.IDs()[0])
		var reads []*redis.StringCmd
		_, err := r.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Append(ctx, "k", "a")
			p.Append(ctx, "k", "b")
			reads = append(reads, p.Get(ctx, "k"))
			p.SetRange(ctx, "k", 0, "c")
			reads = append(reads, p.GetRange(ctx, "k", 0, 0))
			p.SetRange(ctx, "k", 0, "d")
			p.Copy(ctx, "k", "copy", 0, true)
			p.BitField(ctx, "k", "SET", "u8", 0, int('e'))
			p.Eval(ctx, `redis.call('SETBIT', KEYS[1], 6, 1) redis.call('APPEND', KEYS[1], 'x')`, []string{"k"})
			reads = append(reads, p.Get(ctx, "k"))
			p.Append(ctx, "k", "y")
			p.Append(ctx, "empty", "")
			return nil
		})
		if err != nil && !errors.Is(err, redis.Nil) {
			t.Fatal(err)
		}
		reads = append(reads, r.Get(ctx, "copy"), r.Get(ctx, "k"), r.Get(ctx, "empty"))
		var values []string
		for _, read := range reads {
			must(t, "read", read.Err())
			values = append(values, read.Val())
		}
		if got := fmt.Sprintf("%q", values); got != `["ab" "c" "gbx" "db" "gbxy" ""]` {
			t.Errorf("the values are %s", got)
		}
	})
}

func TestAScriptCopiesAStringOnceForAllItsEdits(t *testing.T) {
	run(t, oneCopy(0), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries(w.WaitPrimary("bloom"))
		const edits = `redis.call('SETBIT', KEYS[1], 8e6, 1)
		for i = 1, 1000 do
			redis.call('SETBIT', KEYS[1], i * 5003, 1 - redis.call('GETBIT', KEYS[1], i * 5003))
			redis.call('BITFIELD', KEYS[1], 'SET', 'u1', i * 5003 + 1, 1)
			redis.call('APPEND', KEYS[1], '@')
		end
		return redis.call('BITCOUNT', KEYS[1])`
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w.wantScript(r, 3001, edits, []string{"bloom"})
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 1<<30 {
			t.Errorf("3,000 edits of 1 MB have allocated %d bytes", allocated)
		}
	})
}
