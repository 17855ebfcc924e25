package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// moveDue moves all due jobs from a sorted set to a list, a hundred at a time, as queue libraries do.
const moveDue = `
local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
if #due > 0 then redis.call('zremrangebyrank', KEYS[1], 0, #due - 1) end
for i = 1, #due, 100 do
	redis.call('rpush', KEYS[2], unpack(due, i, math.min(i + 99, #due)))
end
return #due`

func job(i int) string { return fmt.Sprintf("%06d", i) + strings.Repeat("j", 994) }

// delayJobs adds jobs of 1 kB to a sorted set, in one request.
func (w *world) delayJobs(r *redis.Client, key string, jobs int) {
	w.t.Helper()
	members := make([]redis.Z, jobs)
	for i := range members {
		members[i] = redis.Z{Score: float64(i), Member: job(i)}
	}
	must(w.t, "ZADD", r.ZAdd(w.t.Context(), key, members...).Err())
}

// wantJobs checks that a list has the first jobs, in order.
func (w *world) wantJobs(r *redis.Client, key string, jobs int) {
	w.t.Helper()
	got, err := r.LRange(w.t.Context(), key, 0, -1).Result()
	must(w.t, "LRANGE", err)
	if len(got) != jobs {
		w.t.Fatalf("%s has %d jobs, want %d", key, len(got), jobs)
	}
	for i := range got {
		if got[i] != job(i) {
			w.t.Fatalf("job %d of %s is %.10q", i, key, got[i])
		}
	}
}

func TestAScriptMovesMoreJobsThanOneLogEntryHolds(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		const jobs = 2500
		for i, keys := range [][]string{{"{q}:delayed", "{q}"}, {"a:delayed", "b"}, {"c:delayed", "d"}} {
			r := w.Redis(w.IDs()[i])
			w.delayJobs(r, keys[0], jobs+10)
			moved, err := r.Eval(t.Context(), moveDue, keys, jobs-1).Int()
			if moved != jobs || err != nil {
				t.Fatalf("the script has moved %d jobs: %v", moved, err)
			}
			w.wantJobs(r, keys[1], jobs)
			if left := r.ZCard(t.Context(), keys[0]).Val(); left != 10 {
				t.Errorf("%d jobs are left, want 10", left)
			}
		}
		w.verify()
	})
}
