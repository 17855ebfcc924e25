package datatype_test

// The tests of package kvstore compare the replies with those of Redis. These check what Redis cannot
// judge: the limits, how much a command reads, and chance.

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// store runs commands on keys in memory.
type store struct {
	t     testing.TB
	items map[string]command.Item
	now   command.Time
	// reads counts the heads and pages that the last command has read.
	reads int
	// large are the limits of a large request, if they are not the usual ones.
	large *limits.Request
}

func newStore(t testing.TB) *store { return &store{t: t, items: map[string]command.Item{}} }

func (s *store) Item(key []byte, _ command.Want) (command.Item, error) {
	s.reads++
	return s.items[string(key)], nil
}

func (*store) Absence([]byte) string { return "" }

// parse returns some commands, which are separated by semicolons, and their arguments by spaces.
func parse(text string) (commands []message.Args) {
	for one := range strings.SplitSeq(text, ";") {
		commands = append(commands, bytes.Fields([]byte(one)))
	}
	return commands
}

// try evaluates a request, and changes no key.
func (s *store) try(m message.Request) command.Outcome {
	s.t.Helper()
	s.reads = 0
	var request command.Request
	if err := request.Parse(m, nil); err != nil {
		refusal, _ := errors.AsType[*api.Error](err)
		return command.Outcome{Rejected: refusal}
	}
	if m.Large && s.large != nil {
		if err := request.LimitTo(s.large); err != nil {
			s.t.Fatal(err)
		}
	}
	plan := request.Plan()
	s.now.Seed++
	outcome, err := new(command.Tx).Evaluate(&plan, s.now, s, nil)
	if err != nil {
		s.t.Fatalf("%.20q: %v", m.Commands[0][:2], err)
	}
	return outcome
}

func (s *store) apply(outcome command.Outcome) {
	for _, e := range outcome.Effects {
		s.items[string(e.Key)] = command.ItemOf(e, partition.Position{})
	}
}

// evaluate runs some commands as a small request, and applies their effects.
func (s *store) evaluate(text string) command.Outcome {
	s.t.Helper()
	outcome := s.try(message.Request{Commands: parse(text)})
	s.apply(outcome)
	return outcome
}

func (s *store) do(text string) message.Reply {
	s.t.Helper()
	outcome := s.evaluate(text)
	if outcome.Rejected != nil {
		s.t.Fatalf("%.60s: %v", text, outcome.Rejected)
	}
	return outcome.Replies[0]
}

// fill adds elements with a command. Each is the format with its number.
func (s *store) fill(add, format string, elements int) {
	s.t.Helper()
	for first := 0; first < elements; first += 10_000 {
		var text strings.Builder
		for i := first; i < min(first+10_000, elements); i++ {
			fmt.Fprintf(&text, " "+format, i)
		}
		s.do(add + text.String())
	}
}

func texts(r message.Reply) (all []string) {
	for _, item := range r.Items {
		all = append(all, string(item.Bytes))
	}
	return all
}

func TestLargeCollectionsAreReadOnlyInPart(t *testing.T) {
	s := newStore(t)
	s.fill("RPUSH list", "%d", limits.Small.Items)
	s.fill("SADD set", "%d", limits.Small.Items)
	s.fill("HSET hash", "%d v", limits.Small.Items/2)
	s.fill("ZADD zset", "%[1]d %[1]d", limits.Small.Items/2)
	s.do("SADD small 1 2 x")

	for _, text := range []string{
		"LRANGE list 0 -1", "LPOP list 99999", "LMPOP 1 list LEFT COUNT 99999", "SMEMBERS set", "SPOP set 99999", "HGETALL hash",
		"ZRANGE zset 0 -1 WITHSCORES", "ZPOPMAX zset 99999", "ZMPOP 1 zset MIN COUNT 12000",
		"SRANDMEMBER small -2000000000", "HRANDFIELD hash -9223372036854775807", "ZRANDMEMBER zset -20000 WITHSCORES",
	} {
		outcome := s.evaluate(text)
		if outcome.Rejected == nil || !strings.Contains(outcome.Rejected.Message, "more than 32768 items") || len(outcome.Effects) > 0 || s.reads > 1 {
			t.Errorf("%s: %d reads, %d effects and the error %v; want a refusal after the head", text, s.reads, len(outcome.Effects), outcome.Rejected)
		}
	}

	for _, text := range []string{
		"LINDEX list 20000", "LPOS list 5", "LPOS list 32760 RANK -1", "LPOS list x MAXLEN 100", "LREM list 1 7", "LREM list -1 32761",
		"LINSERT list AFTER 9 x", "SINTER set small", "SDIFF small set", "SINTERCARD 2 set set LIMIT 3", "ZINTER 2 zset small",
		"ZRANGEBYSCORE zset -inf +inf LIMIT 9000 5", "ZCOUNT zset 10 16000", "ZREVRANK zset 9000", "HSCAN hash 0", "SRANDMEMBER set 3",
		"LTRIM list -3 -1", "ZREMRANGEBYRANK zset 3 -1",
	} {
		s.do(text)
		if s.reads > 20 {
			t.Errorf("%s has read %d pages", text, s.reads)
		}
	}
}

func TestLargeResultsAreRefused(t *testing.T) {
	s := newStore(t)
	large := strings.Repeat("x", 800_000)
	for i := range 3 {
		s.do(fmt.Sprintf("SADD set %d%s", i, large))
		s.do(fmt.Sprintf("ZADD zset 0 %d%s", i, large))
	}
	for _, text := range []string{
		"SUNIONSTORE copy set", "ZDIFFSTORE copy 1 set", "ZRANGESTORE copy zset 0 -1",
		"SSCAN set 0 MATCH *" + large[:1000] + "y", "BITFIELD bits SET u8 4000000000 1",
	} {
		outcome := s.evaluate(text)
		if outcome.Rejected == nil || outcome.Rejected.Code != api.CodeTooLarge || len(outcome.Effects) > 0 {
			t.Errorf("%.40s: %d effects and the error %v", text, len(outcome.Effects), outcome.Rejected)
		}
	}
}

func TestScanReturnsEachLastingMemberOnce(t *testing.T) {
	for name, format := range map[string]string{"shrinking": "%d", "few and large": "%d" + strings.Repeat("x", 600_000)} {
		s := newStore(t)
		members := 1000
		if name == "shrinking" {
			s.fill("SADD set", format, members)
			s.fill("SADD set", "passing%d", members)
		} else {
			members = 4
			for i := range members {
				s.do("SADD set " + fmt.Sprintf(format, i))
			}
		}
		seen := map[string]int{}
		for cursor, page := "0", 0; page == 0 || cursor != "0"; page++ {
			r := s.do("SSCAN set " + cursor + " MATCH [0-9]*")
			cursor = string(r.Items[0].Bytes)
			for _, member := range texts(r.Items[1]) {
				seen[member]++
			}
			s.do("SREM set passing" + strconv.Itoa(page))
			if page == 0 && cursor == "0" || page > members {
				t.Fatalf("%s: the cursor is %s after page %d", name, cursor, page)
			}
		}
		if len(seen) != members || slices.Max(slices.Collect(maps.Values(seen))) != 1 {
			t.Errorf("%s: the scan has returned %d of %d members, or some twice", name, len(seen), members)
		}
	}
}

func TestRandomElementsAreEvenlySpread(t *testing.T) {
	s := newStore(t)
	const elements, rounds = 100, 200
	s.fill("SADD set", "%d", elements)
	s.fill("HSET hash", "%d v", elements)
	s.fill("ZADD zset", "0 %d", elements)
	for _, text := range []string{"SRANDMEMBER set 50", "SRANDMEMBER set -50", "HRANDFIELD hash 50", "ZRANDMEMBER zset 50"} {
		drawn := map[string]int{}
		for range rounds {
			sample := texts(s.do(text))
			for _, element := range sample {
				drawn[element]++
			}
			slices.Sort(sample)
			if len(sample) != 50 || !strings.Contains(text, "-") && len(slices.Compact(sample)) != 50 {
				t.Fatalf("%s: %v", text, sample)
			}
		}
		for i := range elements {
			if times := drawn[strconv.Itoa(i)]; times < rounds/4 || times > 3*rounds/4 {
				t.Errorf("%s: %d was drawn %d times in %d rounds", text, i, times, rounds)
			}
		}
	}

	popped := append(texts(s.do("SPOP set 60")), string(s.do("SPOP set").Bytes))
	all := slices.Concat(popped, texts(s.do("SMEMBERS set")))
	slices.Sort(all)
	if len(popped) != 61 || len(all) != elements || len(slices.Compact(all)) != elements {
		t.Errorf("SPOP has returned %v, and left other members than the rest", popped)
	}
}

func TestStreamIDsRiseWhenTheClockFallsBack(t *testing.T) {
	s := newStore(t)
	var ids []string
	for _, date := range []int64{5000, 5000, 4000, 6000} {
		s.now.DayOffset = date - 1
		s.now.Clock = 1
		ids = append(ids, string(s.do("XADD stream * f v").Bytes))
	}
	if want := []string{"5000-0", "5000-1", "5000-2", "6000-0"}; !slices.Equal(ids, want) {
		t.Errorf("the IDs are %v, want %v", ids, want)
	}
}

func TestApproximateTrimmingRemovesWholeBlocks(t *testing.T) {
	s := newStore(t)
	for range 1050 {
		s.do("XADD stream * f v")
	}
	for _, step := range []struct {
		command string
		length  int64
	}{
		{"XTRIM stream MAXLEN ~ 1000", 1050},
		{"XTRIM stream MAXLEN ~ 10 LIMIT 250", 850},
		{"XADD stream MAXLEN ~ 10 * f v", 351},
		{"XTRIM stream MAXLEN ~ 10", 51},
		{"XTRIM stream MAXLEN ~ 0", 0},
	} {
		s.do(step.command)
		if length := s.do("XLEN stream").Int; length != step.length {
			t.Errorf("%s leaves %d records, want %d", step.command, length, step.length)
		}
	}
}

// A timeout that became 0, or overflowed, would change how long a client waits.
func TestTimeoutsAreRoundedUpAndCapped(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0.00001": time.Millisecond, "1.5": 1500 * time.Millisecond, "1e15": 100 * 365 * 24 * time.Hour,
	} {
		if got, err := datatype.Timeout([]byte(text), 0); got != want || err != nil {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
}
