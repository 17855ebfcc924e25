package blocking_test

import (
	"strings"
	"testing"
	"time"
)

// Redis 7.0 gives these answers.
func TestAWaitOutlastsWhateverHappensToItsKey(t *testing.T) {
	inWorld(t, func(w world) {
		named := strings.NewReplacer("%a", w.keyOn("node-1", "a"), "%b", w.keyOn("node-3", "b")).Replace
		for _, tc := range []struct{ before, waits, passes, ends, want string }{
			{"", "XREAD BLOCK 0 STREAMS %a $", "SET %a text, DEL %a", "XADD %a 1-1 f v", "[[%a [[1-1 [f v]]]]]"},
			{"", "XREAD BLOCK 0 STREAMS %a %b $ $", "RPUSH %a x", "XADD %b 1-1 f v", "[[%b [[1-1 [f v]]]]]"},
			{"XADD %a 5-1 f v", "XREAD COUNT 1 BLOCK 0 STREAMS %a $", "SET %a text, XADD %b 6-1 f v", "RENAME %b %a", "[[%a [[6-1 [f v]]]]]"},
			{"XADD %a MAXLEN 0 5-1 f v", "XREAD BLOCK 0 STREAMS %a $", "DEL %a, XADD %a 3-1 f v", "XADD %a 6-1 f v", "[[%a [[6-1 [f v]]]]]"},
			{"", "BLPOP %a 0", "SET %a text, RPUSH %b x", "RENAME %b %a", "[%a x]"},
			{"", "BLMOVE %a %b LEFT LEFT 0", "SET %b text", "RPUSH %a x", "WRONGTYPE"},
		} {
			c := w.client("node-1")
			w.do(c, named("DEL %a %b"))
			if tc.before != "" {
				w.do(c, named(tc.before))
			}
			answer := w.block("node-2", named(tc.waits))
			for command := range strings.SplitSeq(tc.passes, ", ") {
				w.do(c, named(command))
				w.wantWaiting(answer, 20*time.Millisecond)
			}
			w.do(c, named(tc.ends))
			w.wantAnswer(answer, named(tc.want), atOnce)
		}

		w.want("node-2", named("XREAD BLOCK 0 STREAMS %b $"), "WRONGTYPE")
		w.want("node-2", named("DEL %a"), "1")
		answer := w.block("node-2", named("XREAD BLOCK 100 STREAMS %a $"))
		w.want("node-1", named("SET %a text"), "OK")
		w.wantAnswer(answer, "nil", 100*time.Millisecond)
	})
}
