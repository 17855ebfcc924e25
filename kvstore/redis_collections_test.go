package kvstore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// equivalentElements is the part of [equivalent] for the replies that have no order in Redis.
func equivalentElements(x exchange) bool {
	ours, theirs := x.ours, x.theirs
	switch {
	case x.is("smembers", "sunion", "sinter", "sdiff", "spop"):
		return !risingIntegers(theirs.texts()) && sameGroups(ours, theirs, 1)
	case x.is("sscan"):
		return ours.items[0].raw == theirs.items[0].raw && sameGroups(ours.items[1], theirs.items[1], 1)
	case x.is("hscan", "zscan"):
		return ours.items[0].raw == theirs.items[0].raw && sameGroups(ours.items[1], theirs.items[1], 2)
	default:
		return false
	}
}

func risingIntegers(texts []string) bool {
	var numbers []int
	for _, text := range texts {
		n, err := strconv.Atoi(text)
		if err != nil || strconv.Itoa(n) != text {
			return false
		}
		numbers = append(numbers, n)
	}
	return len(numbers) > 1 && slices.IsSorted(numbers)
}

// sameGroups reports whether two lists have the same groups of some items, in any order.
func sameGroups(a, b value, size int) bool {
	groups := func(v value) (joined []string) {
		for group := range slices.Chunk(v.texts(), size) {
			joined = append(joined, strings.Join(group, "\n"))
		}
		slices.Sort(joined)
		return joined
	}
	return len(a.items) > 0 && slices.Equal(groups(a), groups(b))
}

// sameShape reports whether two replies differ only in their strings and doubles.
func sameShape(a, b value) bool {
	isText := strings.ContainsRune("$,", rune(a.raw[0])) && !a.isNil() && !b.isNil()
	return a.raw == b.raw || a.raw[0] == b.raw[0] && (isText || len(a.items) > 0 && slices.EqualFunc(a.items, b.items, sameShape))
}

// exactScripts have replies that must be equal byte for byte, also in their order.
var exactScripts = []string{
	"HSET {a}k z 1 a 2 m 3;HDEL {a}k z;HSET {a}k z 4 a 5;HGETALL {a}k;HSCAN {a}k 0 COUNT 1;HSCAN {a}k 7 MATCH [az];HRANDFIELD {a}k 9 WITHVALUES",
	"SADD {a}k 10 -3 9 200;SADD {b}k 9 1 10;SMEMBERS {a}k;SSCAN {a}k 0 COUNT 1;SUNION {a}k {b}k;SINTER {a}k {b}k;SRANDMEMBER {a}k 9;SPOP {a}k 9;EXISTS {a}k",
	"SADD {a}k only;SPOP {a}k;SPOP {a}k;SPOP {a}k 1;SPOP {a}k 1 2",
	"ZADD {a}k 1e17 c -0 b 0.1 a 5e18 d 1e-7 e 0x1p-1074 f;ZSCAN {a}k 0 COUNT 1;ZRANGE {a}k 0 -1 WITHSCORES;ZINCRBY {b}k -0 a;ZSCORE {b}k a",
	"ZADD {a}k inf a;ZINCRBY {a}k -inf a;ZADD {a}k NX INCR -inf a;ZUNION 2 {a}k {a}k WEIGHTS 1 -1 WITHSCORES;ZINTER 2 {a}k {a}k WEIGHTS 1 0 AGGREGATE MIN WITHSCORES",
	"ZADD {a}k 1 a 2 b 3 c 4 d;ZLEXCOUNT {a}k (a [c;ZREVRANGEBYLEX {a}k + [c;ZREMRANGEBYLEX {a}k [c +;ZRANGE {a}k 0 -1",
	"RPUSH {a}k a;PEXPIREAT {a}k 4000000000000;LMOVE {a}k {a}k LEFT RIGHT;PEXPIRETIME {a}k;SADD {b}k a;PEXPIREAT {b}k 4000000000000;SUNIONSTORE {b}k {b}k;TTL {b}k",
	"MULTI;BLPOP {a}k 0;BLMOVE {a}k {b}k LEFT LEFT 0;BRPOPLPUSH {a}k {b}k 1e9;BZPOPMIN {a}k -0.0001;BLMPOP 0 1 {a}k LEFT;XREAD BLOCK 0 STREAMS {a}k $;EXEC",
	"BLPOP {a}k inf;BLPOP {a}k 1e100;BLPOP {a}k -inf;XREAD BLOCK -1 STREAMS {a}k 0",
	"XADD {a}k 99999999999999-18446744073709551615 f v;XADD {a}k * f v;XADD {a}k * f v;XTRIM {a}k MAXLEN ~ 0;XLEN {a}k;TYPE {a}k",
	"XADD {a}k MAXLEN 0 0-* f v;EXISTS {a}k;XREAD GROUP g c STREAMS {a}k 0;XREAD NOACK STREAMS {a}k 0;XINFO NOPE {a}k;XINFO STREAM",
	"XADD {a}k 5 f v;XDEL {a}k 5;XSETID {a}k 3;XADD {a}k 4 f v;XSETID {a}k 3;XRANGE {a}k - +",
	"SET {a}k HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xff\x00;PFCOUNT {a}k;PFMERGE {b}k {a}k;SET {a}k HYLL;PFADD {a}k a",
	"COMMAND GETKEYS ZUNIONSTORE d 2 a b WEIGHTS 1 2;COMMAND GETKEYS XREAD COUNT 1 STREAMS a b 0 0;COMMAND GETKEYS BLMPOP 0 2 a b LEFT;" +
		"COMMAND GETKEYS BLPOP a b 0;COMMAND GETKEYS SINTERCARD 1 a LIMIT 1;COMMAND GETKEYS XINFO STREAM a",
}

// watchedWrites change little or nothing. They follow watchedKeys.
const (
	watchedKeys   = "HSET {a}h f v;RPUSH {a}l a;SADD {a}s a b;SADD {a}t a;ZADD {a}z 1 a;XADD {a}x 1 f v;PFADD {a}p a;SET {a}b a"
	watchedWrites = "HSET {a}h f v;HSETNX {a}h f w;HDEL {a}h g;LTRIM {a}l 0 -1;LSET {a}l 0 a;LPOP {a}l 0;LREM {a}l 0 b;LINSERT {a}l AFTER b c;" +
		"RPOPLPUSH {a}l {a}l;LPUSHX {a}none a;LTRIM {a}none 0 0;SADD {a}s a;SREM {a}s c;SPOP {a}s 0;SPOP {a}none 1;SMOVE {a}s {a}s a;SMOVE {a}s {a}t a;" +
		"SINTERSTORE {a}none {a}none;SUNIONSTORE {a}s {a}s;ZADD {a}z 1 a;ZINCRBY {a}z 0 a;ZADD {a}none XX 1 a;ZPOPMIN {a}z 0;ZREMRANGEBYSCORE {a}z 2 3;" +
		"ZRANGESTORE {a}none {a}z 5 6;XTRIM {a}x MAXLEN 1;XDEL {a}x 2;XSETID {a}x 1;PFADD {a}p a;PFMERGE {a}p;BITFIELD {a}b SET u8 0 97;BITFIELD {a}b SET u8 8 0"
)

func TestCollectionsAnswerExactlyLikeRedis(t *testing.T) {
	t.Parallel()
	theirs := dialWire(t, startRedis(t))
	ours := dialWire(t, start(t, onLoopback(t)).redisAddr)
	same := func(script []step) {
		t.Helper()
		want := theirs.do(script)
		for i, got := range ours.do(script) {
			if got.raw != want[i].raw && script[i].name() != "hello" {
				t.Errorf("%.60q:\n store %.400q\n Redis %.400q\n in:%s", script[i].args, got.raw, want[i].raw, describe(script))
			}
		}
	}
	for _, script := range exactScripts {
		same(steps("HELLO 3;DEL {a}k {b}k;" + script + ";HELLO 2;DEL {a}k {b}k;" + script))
	}
	const keys = "{a}h {a}l {a}s {a}t {a}z {a}x {a}p {a}b {a}none"
	for write := range strings.SplitSeq(watchedWrites, ";") {
		named := slices.DeleteFunc(strings.Fields(write), func(word string) bool { return !strings.HasPrefix(word, "{a}") })
		for _, key := range slices.Compact(named) {
			same(steps("DEL " + keys + ";" + watchedKeys + ";WATCH " + key + ";" + write + ";MULTI;EXEC"))
		}
	}

	// Cluster clients route a command by its arity and the places of its keys.
	for _, s := range steps(strings.Join(formsOfFamilies(), ";")) {
		info := steps("COMMAND INFO " + s.name())
		got, want := ours.do(info)[0].items[0].items, theirs.do(info)[0].items[0].items
		movable := func(info []value) bool { return slices.Contains(info[2].texts(), "movablekeys") }
		sameKeys := got[3].raw+got[4].raw+got[5].raw == want[3].raw+want[4].raw+want[5].raw && movable(got) == movable(want)
		if got[1].raw != want[1].raw || !sameKeys && s.name() != "xinfo" { // Redis describes its subcommands
			t.Errorf("COMMAND INFO %s: the arity, the flags and the keys are %v, and %v in Redis", s.name(), got[1:6], want[1:6])
		}
	}
}

// If the scores put the members into another order than that of their bytes, Redis may return members
// outside a range. The store returns the same ones without these.
func TestRangesOfUnorderedMembersAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := dialWire(t, startRedis(t))
	ours := dialWire(t, start(t, onLoopback(t)).redisAddr)
	random := rand.New(rand.NewPCG(*fuzzSeed, 3))
	letter := func() string { return string(rune('a' + random.IntN(8))) }
	for range 20 {
		text := "DEL z"
		for range 1 + random.IntN(8) {
			text += fmt.Sprintf(";ZADD z %d %s", random.IntN(4), letter())
		}
		fill := steps(text)
		low, high := letter(), letter()
		low, high = min(low, high), max(low, high)
		limit := fmt.Sprint(" LIMIT ", random.IntN(3), " ", random.IntN(4)-1)
		forward := "ZRANGEBYLEX z [" + low + " [" + high
		backward := "ZREVRANGEBYLEX z [" + high + " [" + low
		script := append(fill, steps(strings.Join([]string{forward, forward + limit, backward, backward + limit}, ";"))...)

		got, replies := ours.do(script), theirs.do(script)
		for i := len(fill); i < len(script); i++ {
			want := slices.DeleteFunc(replies[i].texts(), func(member string) bool { return member < low || member > high })
			if !slices.Equal(got[i].texts(), want) {
				t.Errorf("%s after %s: got %q, want %q", script[i], text, got[i].texts(), want)
			}
		}
	}
}

// Each server counts the sketch of the other, while it grows from the sparse encoding into the dense one.
func TestSketchesMoveBetweenTheStoreAndRedis(t *testing.T) {
	t.Parallel()
	servers := []*wire{dialWire(t, startRedis(t)), dialWire(t, start(t, onLoopback(t)).redisAddr)}
	random := rand.New(rand.NewPCG(*fuzzSeed, 2))
	encodings := map[byte]bool{}
	for size := 1; size < 30_000; size *= 2 {
		add := step{args: []string{"PFADD", "own"}}
		for range size {
			add.args = append(add.args, strings.Repeat("x", random.IntN(20))+strconv.Itoa(random.Int()))
		}
		var sketches, counts []string
		for _, s := range servers {
			replies := s.do(append([]step{add}, steps("GET own;PFCOUNT own;GET own")...))
			sketches = append(sketches, replies[1].text, replies[3].text) // without and with a cached count
			counts = append(counts, replies[2].text)
			encodings[replies[1].text[len("HYLL")]] = true
		}
		for _, s := range servers {
			for _, sketch := range sketches {
				set := step{args: []string{"SET", "copy", sketch}}
				counts = append(counts, s.do(append([]step{set}, steps("PFCOUNT copy")...))[1].text)
			}
		}
		if len(slices.Compact(slices.Clone(counts))) != 1 {
			t.Fatalf("after %d more elements, the counts are %v", size, counts)
		}
	}
	if len(encodings) != 2 {
		t.Errorf("the sketches had the encodings %v", encodings)
	}
}
