package datatype_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// grow evaluates commands as the router does: as a small request, and if that is too large, as a large one.
// It also returns the pages that the small run has read in vain.
func (s *store) grow(commands []message.Args) (outcome command.Outcome, wasted int) {
	s.t.Helper()
	outcome = s.try(message.Request{Commands: commands})
	if outcome.Rejected != nil && command.Outgrown(outcome.Rejected) {
		wasted = s.reads
		outcome = s.try(message.Request{Commands: commands, Large: true})
	}
	return outcome, wasted
}

// doAnySize runs commands that must succeed, and returns the reply to the last.
func (s *store) doAnySize(text string) message.Reply {
	s.t.Helper()
	outcome, _ := s.grow(parse(text))
	if outcome.Rejected != nil {
		s.t.Fatalf("%.60s: %v", text, outcome.Rejected)
	}
	s.apply(outcome)
	return outcome.Replies[len(outcome.Replies)-1]
}

// each returns a format with each of some numbers, one after the other.
func each(format string, from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

var jobFormat = " %07[1]d" + strings.Repeat("j", 993)

// newBacklog returns a store whose collections have n elements. The queue has 2n/5 jobs of 1 kB, and the
// stream n/5 records.
func newBacklog(t testing.TB, n int) *store {
	s := newStore(t)
	for from := 0; from < n; from += n / 10 {
		to := from + n/10
		s.doAnySize("ZADD zset" + each(" %[1]d member%[1]d", from, to))
		s.doAnySize("HSET hash" + each(" field%[1]d value%[1]d", from, to))
		s.doAnySize("SADD set" + each(" member%d", from, to))
		s.doAnySize("RPUSH list" + each(" %d", from, to))
		s.doAnySize("RPUSH queue" + each(jobFormat, 2*from/5, 2*to/5))
		s.doAnySize(each("XADD stream %d-1 f v;", from/5, to/5) + "XLEN stream")
	}
	s.doAnySize("SADD other" + each(" member%d", n-n/10, n+n/10))
	return s
}

// sizedRequest is a request whose work grows with the collections of [newBacklog].
type sizedRequest struct{ name, text string }

func sizedRequests(n int) []sizedRequest {
	lastJob := fmt.Sprintf(jobFormat, 2*n/5-1)
	return []sizedRequest{
		{"trim", fmt.Sprint("ZREMRANGEBYRANK zset 0 ", n/10-1)},
		{"trim most", fmt.Sprint("ZREMRANGEBYRANK zset 0 ", 4*n/5)},
		{"HGETALL", "HGETALL hash"},
		{"RENAME", "RENAME zset new"},
		{"ZUNIONSTORE", "ZUNIONSTORE new 2 zset other"},
		{"SUNIONSTORE", "SUNIONSTORE new set other"},
		{"ZINTERSTORE", "ZINTERSTORE new 2 zset set"},
		{"SDIFF", "SDIFF set other"},
		{"LREM", "LREM queue 0" + lastJob},
		{"LINSERT", "LINSERT queue BEFORE" + lastJob + " urgent"},
		{"ZADD new", "ZADD new" + each(" %[1]d member%[1]d", 0, n)},
		{"ZADD scores", "ZADD zset" + each(" -%[1]d member%[1]d", 0, n)},
		{"HSET", "HSET hash" + each(" more%[1]d value%[1]d", 0, n)},
		{"SADD", "SADD new" + each(" member%d", 0, 2*n)},
		{"RPUSH", "RPUSH list" + each(" %d", 0, 2*n)},
		{"ZADDs", each("ZADD zset %[1]d more%[1]d;", 0, n/5) + "ZCARD zset"},
		{"HGETs", each("HGET hash field%d;", 0, n/5) + "HLEN hash"},
		{"LMOVEs", strings.Repeat("LMOVE list new LEFT RIGHT;", n/5) + "LLEN new"},
		{"SPOP", fmt.Sprint("SPOP set ", n/2)},
		{"SRANDMEMBER", fmt.Sprint("SRANDMEMBER set ", -n)},
		{"ZPOPMIN", fmt.Sprint("ZPOPMIN zset ", n/2)},
		{"LPOP", fmt.Sprint("LPOP list ", n-1)},
		{"XRANGE", "XRANGE stream - +"},
		{"XTRIM", "XTRIM stream MAXLEN 10"},
	}
}

func BenchmarkSizes(b *testing.B) {
	for _, n := range []int{50_000, 500_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s := newBacklog(b, n)
			for _, request := range sizedRequests(n) {
				b.Run(request.name, func(b *testing.B) {
					commands := parse(request.text)
					for b.Loop() {
						if outcome, _ := s.grow(commands); outcome.Rejected != nil {
							b.Fatal(outcome.Rejected)
						}
					}
				})
			}
		})
	}
}

func TestOneCommandReadsEachPageAboutOnceWithLittleMemory(t *testing.T) {
	need.FullSpeed(t)
	const n = 50_000
	s := newBacklog(t, n)
	tight := limits.Large
	tight.Cached = 256 << 10
	for _, request := range sizedRequests(n) {
		commands := parse(request.text)
		if len(commands) > 1 {
			continue
		}
		var reads [2]int
		for i, large := range []*limits.Request{&limits.Large, &tight} {
			s.large = large
			if outcome := s.try(message.Request{Commands: commands, Large: true}); outcome.Rejected != nil {
				t.Fatalf("%s: %v", request.name, outcome.Rejected)
			}
			reads[i] = s.reads
		}
		if reads[1] > 3*reads[0] {
			t.Errorf("%s reads %d pages, and %d with little memory", request.name, reads[0], reads[1])
		}
	}
}

func TestARequestThatWillBeLargeWastesLittle(t *testing.T) {
	need.FullSpeed(t)
	s := newStore(t)
	const jobs = 36_000
	s.doAnySize("RPUSH queue" + each(jobFormat, 0, jobs))
	s.doAnySize("ZADD due" + each(" %[1]d"+jobFormat, 0, jobs/2))
	s.doAnySize("ZADD zset" + each(" %[1]d member%[1]d", 0, 150_000))
	for _, text := range []string{
		"LREM queue 0 x", "LPOS queue x", "LRANGE queue 0 20000", "RENAME queue new", "ZRANGEBYSCORE due -inf +inf",
		"ZUNIONSTORE new 1 due", "ZREMRANGEBYRANK zset 0 15000", "COPY zset new", "ZRANGESTORE new zset 0 -1",
	} {
		outcome, wasted := s.grow(parse(text))
		if outcome.Rejected != nil || wasted == 0 || wasted > s.reads/6 {
			t.Errorf("%s has read %d pages in vain, and then %d: %v", text, wasted, s.reads, outcome.Rejected)
		}
	}
}

func TestALargeRequestStopsReadingAtItsLimits(t *testing.T) {
	s := newStore(t)
	const elements = 2000
	job := jobFormat
	s.doAnySize("RPUSH list" + each(job, 0, elements))
	s.doAnySize("SADD set" + each(job, 0, elements))
	s.doAnySize("ZADD zset" + each(" 0"+job, 0, elements))
	s.doAnySize("HSET hash" + each(" %[1]d"+job, 0, elements))
	s.doAnySize(each("XADD stream %[1]d-1 f"+job+";", 0, elements) + "XLEN stream")
	tight := limits.Large
	tight.Answer = 400_000
	tight.Written = 50_000
	tight.Cached = 100_000
	s.large = &tight
	for _, text := range []string{
		"LRANGE list 0 -1", "RPOP list 9999", "SMEMBERS set", "SRANDMEMBER set 1500", "SPOP set 1500", "HGETALL hash", "HVALS hash",
		"HMGET hash" + each(" %d", 0, elements), "HRANDFIELD hash 1500 WITHVALUES", "ZRANGE zset 0 -1", "ZPOPMAX zset 1500", "XRANGE stream - + COUNT 1000",
		"SUNION set", "SINTERSTORE new set", "ZDIFF 1 zset", "ZRANGESTORE new zset 0 999", "COPY list new", "HSET hash" + each(" %d v", 0, elements),
	} {
		outcome := s.try(message.Request{Commands: parse(text), Large: true})
		if outcome.Rejected == nil || !command.Outgrown(outcome.Rejected) || len(outcome.Effects) > 0 || s.reads > elements/2 {
			t.Errorf("%.30s: %d reads, %d effects and the error %v", text, s.reads, len(outcome.Effects), outcome.Rejected)
		}
	}
	if names := s.doAnySize("HKEYS hash"); len(names.Items) != elements {
		t.Errorf("HKEYS has returned %d names", len(names.Items))
	}
}

func TestHugeElementsLeaveTheirNeighborsSmall(t *testing.T) {
	need.FullSpeed(t)
	s := newStore(t)
	if limits.Large.Element != collection.MaxElementBytes {
		t.Errorf("commands take elements of %d bytes, and backups of %d", limits.Large.Element, collection.MaxElementBytes)
	}
	huge := strings.Repeat("x", limits.MaxValue)
	if outcome := s.evaluate("RPUSH list " + huge[:limits.Small.Element+1]); outcome.Rejected == nil || !command.Outgrown(outcome.Rejected) {
		t.Errorf("a small request has added a large element: %v", outcome.Rejected)
	}
	tooLarge := "HSET hash " + huge[:collection.MaxElementBytes-len(huge)+1] + " " + huge
	if outcome, _ := s.grow(parse(tooLarge)); outcome.Rejected == nil || !strings.HasPrefix(outcome.Rejected.Message, "element:") {
		t.Errorf("an element past the limit: %v", outcome.Rejected)
	}

	s.doAnySize("RPUSH list a " + huge + " " + huge + " b")
	s.doAnySize("HSET hash " + huge[:4096] + " " + huge)
	s.doAnySize("ZADD zset 1 a 2 " + huge + " 3 b")
	s.doAnySize("XADD stream 1 f " + huge)
	for _, text := range []string{
		"LPOP list", "RPOP list", "LPUSH list c", "HSET hash f v", "HDEL hash f", "ZPOPMIN zset", "ZADD zset 0 c", "XADD stream 2 f v", "XTRIM stream MAXLEN 1",
	} {
		outcome, _ := s.grow(parse(text))
		s.apply(outcome)
		written := 0
		for _, e := range outcome.Effects {
			written += len(e.Value)
		}
		if outcome.Rejected != nil || written == 0 || written > 2000 {
			t.Errorf("%s writes %d bytes: %v", text, written, outcome.Rejected)
		}
	}
	for _, text := range []string{"RPOPLPUSH list other", "HGET hash " + huge[:4096]} {
		if got := s.doAnySize(text).Bytes; string(got) != huge {
			t.Errorf("%.20s returns %d bytes", text, len(got))
		}
	}
}

func TestTheCommandsOfARequestShareWhatTheyHaveRead(t *testing.T) {
	s := newStore(t)
	const elements = 5000
	s.doAnySize("HSET hash" + each(" %d old", 0, elements) + ";RPUSH list" + each(" %d", 0, elements))
	pages := len(s.items)
	last := s.doAnySize(each("HSET hash %[1]d new;HGET hash %[1]d;", 0, elements/2) + "HGET hash 0")
	if s.reads > pages || string(last.Bytes) != "new" {
		t.Errorf("the commands have read %d pages of %d, and the value %q", s.reads, pages, last.Bytes)
	}
	if got := s.doAnySize("HGET hash 1;COPY hash copy;HSET hash 1 newer;HGET copy 1").Bytes; string(got) != "new" {
		t.Errorf("the copy has %q", got)
	}
	if got := s.doAnySize("HGET copy 1;DEL copy;RENAME hash copy;HGET copy 1").Bytes; string(got) != "newer" {
		t.Errorf("the renamed hash has %q", got)
	}

	// A search counts against the limits each time, even if its pages are in memory.
	searches := each("LINDEX list %d;", 0, elements) + strings.Repeat("LPOS list x;", 2000) + "LLEN list"
	if outcome := s.evaluate(searches); outcome.Rejected == nil || !strings.Contains(outcome.Rejected.Message, "would read more") {
		t.Errorf("2000 searches in a small request: %v", outcome.Rejected)
	}
}

func TestALargeRenameAbandonsTheOldPagesAtOnce(t *testing.T) {
	s := newStore(t)
	s.doAnySize("RPUSH list" + each(jobFormat, 0, 100))
	tight := limits.Large
	tight.Written = 150_000
	s.large = &tight
	outcome := s.try(message.Request{Commands: parse("RENAME list new"), Large: true})
	if !slices.ContainsFunc(outcome.Effects, func(e effect.Effect) bool { return string(e.Value) == pagekey.Abandoned }) {
		t.Errorf("no marker is abandoned: %v", outcome.Rejected)
	}
}
