package conformance_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// equivalentElements is the part of [equivalent] for the replies that have no order in Redis.
func equivalentElements(x exchange) bool {
	ours, theirs := x.ours, x.theirs
	switch {
	case x.is("smembers", "sunion", "sinter", "sdiff", "spop"):
		return !risingIntegers(theirs.Texts()) && sameGroups(ours, theirs, 1)
	case x.is("sscan"):
		return ours.Items[0].Raw == theirs.Items[0].Raw && sameGroups(ours.Items[1], theirs.Items[1], 1)
	case x.is("hscan", "zscan"):
		return ours.Items[0].Raw == theirs.Items[0].Raw && sameGroups(ours.Items[1], theirs.Items[1], 2)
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
func sameGroups(a, b rawredis.Value, size int) bool {
	groups := func(v rawredis.Value) (joined []string) {
		for group := range slices.Chunk(v.Texts(), size) {
			joined = append(joined, strings.Join(group, "\n"))
		}
		slices.Sort(joined)
		return joined
	}
	return len(a.Items) > 0 && slices.Equal(groups(a), groups(b))
}

// sameShape reports whether two replies differ only in their strings and doubles.
func sameShape(a, b rawredis.Value) bool {
	isText := strings.ContainsRune("$,", rune(a.Raw[0])) && !a.IsNil() && !b.IsNil()
	return a.Raw == b.Raw || a.Raw[0] == b.Raw[0] && (isText || len(a.Items) > 0 && slices.EqualFunc(a.Items, b.Items, sameShape))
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
	theirs := rawredis.Dial(t, startRedis(t))
	ours := rawredis.Dial(t, testworld.Start(t, testworld.OnLoopback(t)).RedisAddr)
	same := func(script []rawredis.Step) {
		t.Helper()
		want := theirs.Do(script)
		for i, got := range ours.Do(script) {
			if got.Raw != want[i].Raw && script[i].Name() != "hello" {
				t.Errorf("%.60q:\n store %.400q\n Redis %.400q\n in:%s", script[i].Args, got.Raw, want[i].Raw, describe(script))
			}
		}
	}
	for _, script := range exactScripts {
		same(rawredis.Steps("HELLO 3;DEL {a}k {b}k;" + script + ";HELLO 2;DEL {a}k {b}k;" + script))
	}
	const keys = "{a}h {a}l {a}s {a}t {a}z {a}x {a}p {a}b {a}none"
	for write := range strings.SplitSeq(watchedWrites, ";") {
		named := slices.DeleteFunc(strings.Fields(write), func(word string) bool { return !strings.HasPrefix(word, "{a}") })
		for _, key := range slices.Compact(named) {
			same(rawredis.Steps("DEL " + keys + ";" + watchedKeys + ";WATCH " + key + ";" + write + ";MULTI;EXEC"))
		}
	}

	// Cluster clients route a command by its arity and the places of its keys.
	for _, s := range rawredis.Steps(strings.Join(formsOfFamilies(), ";")) {
		info := rawredis.Steps("COMMAND INFO " + s.Name())
		got, want := ours.Do(info)[0].Items[0].Items, theirs.Do(info)[0].Items[0].Items
		movable := func(info []rawredis.Value) bool { return slices.Contains(info[2].Texts(), "movablekeys") }
		sameKeys := got[3].Raw+got[4].Raw+got[5].Raw == want[3].Raw+want[4].Raw+want[5].Raw && movable(got) == movable(want)
		if s.Name() == "zrank" || s.Name() == "zrevrank" {
			want[1].Raw = ":-3\r\n" // since Redis 7.2
		}
		if got[1].Raw != want[1].Raw || !sameKeys && s.Name() != "xinfo" { // Redis describes its subcommands
			t.Errorf("COMMAND INFO %s: the arity, the flags and the keys are %v, and %v in Redis", s.Name(), got[1:6], want[1:6])
		}
	}
}

// If the scores put the members into another order than that of their bytes, Redis may return members
// outside a range. The store returns the same ones without these.
func TestRangesOfUnorderedMembersAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := rawredis.Dial(t, startRedis(t))
	ours := rawredis.Dial(t, testworld.Start(t, testworld.OnLoopback(t)).RedisAddr)
	random := rand.New(rand.NewPCG(*fuzzSeed, 3))
	letter := func() string { return string(rune('a' + random.IntN(8))) }
	for range 20 {
		text := "DEL z"
		for range 1 + random.IntN(8) {
			text += fmt.Sprintf(";ZADD z %d %s", random.IntN(4), letter())
		}
		fill := rawredis.Steps(text)
		low, high := letter(), letter()
		low, high = min(low, high), max(low, high)
		limit := fmt.Sprint(" LIMIT ", random.IntN(3), " ", random.IntN(4)-1)
		forward := "ZRANGEBYLEX z [" + low + " [" + high
		backward := "ZREVRANGEBYLEX z [" + high + " [" + low
		script := append(fill, rawredis.Steps(strings.Join([]string{forward, forward + limit, backward, backward + limit}, ";"))...)

		got, replies := ours.Do(script), theirs.Do(script)
		for i := len(fill); i < len(script); i++ {
			want := slices.DeleteFunc(replies[i].Texts(), func(member string) bool { return member < low || member > high })
			if !slices.Equal(got[i].Texts(), want) {
				t.Errorf("%s after %s: got %q, want %q", script[i], text, got[i].Texts(), want)
			}
		}
	}
}

// Each server counts the sketch of the other, while it grows from the sparse encoding into the dense one.
func TestSketchesMoveBetweenTheStoreAndRedis(t *testing.T) {
	t.Parallel()
	servers := []*rawredis.Conn{rawredis.Dial(t, startRedis(t)), rawredis.Dial(t, testworld.Start(t, testworld.OnLoopback(t)).RedisAddr)}
	random := rand.New(rand.NewPCG(*fuzzSeed, 2))
	encodings := map[byte]bool{}
	for size := 1; size < 30_000; size *= 2 {
		add := rawredis.Step{Args: []string{"PFADD", "own"}}
		for range size {
			add.Args = append(add.Args, strings.Repeat("x", random.IntN(20))+strconv.Itoa(random.Int()))
		}
		var sketches, counts []string
		for _, s := range servers {
			replies := s.Do(append([]rawredis.Step{add}, rawredis.Steps("GET own;PFCOUNT own;GET own")...))
			sketches = append(sketches, replies[1].Text, replies[3].Text) // without and with a cached count
			counts = append(counts, replies[2].Text)
			encodings[replies[1].Text[len("HYLL")]] = true
		}
		for _, s := range servers {
			for _, sketch := range sketches {
				set := rawredis.Step{Args: []string{"SET", "copy", sketch}}
				counts = append(counts, s.Do(append([]rawredis.Step{set}, rawredis.Steps("PFCOUNT copy")...))[1].Text)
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
