package kvstore_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file generates the commands on collections that redis_collections_test.go sends to the store and to Redis.

// family has the forms of the commands on one type.
type family struct {
	// add is the command that fills a key, and element the form of its arguments for one element.
	add, element string
	forms        string
	// blocking are the forms that Redis 7.0 refuses in scripts.
	blocking string
	// others are the families whose keys and commands may meet those of this one.
	others string
}

var families = map[string]family{
	"hash": {
		add: "HSET", element: "member member", others: "list set zset stream string",
		forms: `HSET key member member,HSET key member value member integer,HSET key members members,HMSET key member value,HSETNX key member value,` +
			`HDEL key member member,HDEL key members,HGET key member,HMGET key member member,HEXISTS key member,HSTRLEN key member,HLEN key,` +
			`HGETALL key,HKEYS key,HVALS key,HINCRBY key member integer,HSET key f integer;HINCRBY key f integer,HINCRBYFLOAT key member float,` +
			`HSET key f float;HINCRBYFLOAT key f float,HRANDFIELD key,HRANDFIELD key sample,HRANDFIELD key sample WITHVALUES,` +
			`HSCAN key 0 COUNT 8000,HSCAN key 0 MATCH glob COUNT 8000,HSCAN key cursor COUNT index,HSCAN key 0 word word`,
	},
	"list": {
		add: "RPUSH", element: "member", others: "hash set zset stream string",
		forms: `LPUSH key member,RPUSH key member member,LPUSH key members,RPUSH key members,LPUSHX key member member,RPUSHX key member,` +
			`LPOP key,RPOP key,LPOP key count,RPOP key count,LLEN key,LINDEX key position,LSET key position member,LRANGE key position position,` +
			`LTRIM key position position,LTRIM key 1 -2,LINSERT key side member member,LREM key sample member,LPOS key member,LPOS key member RANK rank,` +
			`LPOS key member COUNT count MAXLEN count,LPOS key member RANK rank COUNT count,LMOVE key key end end,RPOPLPUSH key key,` +
			`LMPOP numkeys key key end,LMPOP numkeys key key end COUNT count`,
		blocking: `BLPOP key key timeout,BRPOP key timeout,BLMOVE key key end end timeout,BRPOPLPUSH key key timeout,BLMPOP timeout numkeys key key end COUNT count`,
	},
	"set": {
		add: "SADD", element: "member", others: "hash list zset stream string",
		forms: `SADD key member,SADD key member value,SADD key members,SREM key member member,SREM key members,SCARD key,SISMEMBER key member,` +
			`SMISMEMBER key member member,SMEMBERS key,SMOVE key key member,SPOP key count,SRANDMEMBER key,SRANDMEMBER key sample,` +
			`SUNION key key,SINTER key key,SDIFF key key,SDIFF key key key,SUNIONSTORE key key key,SINTERSTORE key key key,SDIFFSTORE key key key,` +
			`SINTERCARD numkeys key key,SINTERCARD numkeys key key LIMIT count,SSCAN key 0 COUNT 8000,SSCAN key 0 MATCH glob COUNT 8000,SSCAN key cursor TYPE set`,
	},
	"zset": {
		add: "ZADD", element: "score member", others: "hash list set set set stream string",
		forms: `ZADD key score member,ZADD key score member score member,ZADD key flag score member,ZADD key flag flag score member score member,` +
			`ZADD key flag INCR score member,ZADD key flag CH score member,ZINCRBY key score member,ZREM key member member,ZREM key members,ZCARD key,` +
			`ZSCORE key member,ZMSCORE key member member,ZRANK key member,ZREVRANK key member,ZCOUNT key bound bound,` +
			`ZRANGE key position position,ZRANGE key position position REV WITHSCORES,ZRANGE key position position LIMIT index index,` +
			`ZRANGE key bound bound BYSCORE WITHSCORES,ZRANGE key bound bound BYSCORE REV LIMIT index index,ZREVRANGE key position position WITHSCORES,` +
			`ZRANGEBYSCORE key bound bound WITHSCORES LIMIT index index,ZREVRANGEBYSCORE key bound bound,ZRANGEBYSCORE key bound bound REV,` +
			`ZRANGESTORE key key position position,ZRANGESTORE key key bound bound BYSCORE REV LIMIT index index,` +
			`ZREMRANGEBYRANK key position position,ZREMRANGEBYSCORE key bound bound,ZPOPMIN key,ZPOPMAX key,ZPOPMIN key count,ZPOPMAX key count,` +
			`ZMPOP numkeys key key extreme,ZMPOP numkeys key key extreme COUNT count,ZRANDMEMBER key,ZRANDMEMBER key sample,ZRANDMEMBER key sample WITHSCORES,` +
			`ZUNION numkeys key key WITHSCORES,ZUNION 3 key key key WEIGHTS score score score AGGREGATE total WITHSCORES,ZINTER numkeys key key,` +
			`ZINTER numkeys key key AGGREGATE total WEIGHTS score score WITHSCORES,ZDIFF numkeys key key WITHSCORES,ZDIFF 1 key WEIGHTS 1,` +
			`ZUNIONSTORE key numkeys key key WEIGHTS score score,ZINTERSTORE key numkeys key key AGGREGATE total,ZDIFFSTORE key numkeys key key,` +
			`ZINTERCARD numkeys key key,ZINTERCARD numkeys key key LIMIT count,ZSCAN key 0 COUNT 8000,ZSCAN key 0 MATCH glob COUNT 8000`,
		blocking: `BZPOPMIN key key timeout,BZPOPMAX key timeout,BZMPOP timeout numkeys key key extreme COUNT count`,
	},
	// Lexical ranges have a meaning only while all scores are equal.
	"lexical": {
		add: "ZADD", element: "0 member", others: "hash list string",
		forms: `ZADD key 0 member 0 value,ZLEXCOUNT key lex lex,ZRANGEBYLEX key lex lex,ZREVRANGEBYLEX key lex lex LIMIT index index,` +
			`ZRANGE key lex lex BYLEX REV,ZRANGE key lex lex BYLEX LIMIT index index,ZRANGE key lex lex BYLEX WITHSCORES,` +
			`ZRANGESTORE key key lex lex BYLEX,ZREMRANGEBYLEX key lex lex`,
	},
	"stream": {
		add: "XADD", element: "newid f member", others: "hash list set zset string",
		forms: `XADD key newid f member,XADD key newid f member member value,XADD key id f value,XADD key NOMKSTREAM newid f value,` +
			`XADD key MAXLEN count newid f member,XADD key MINID = id NOMKSTREAM newid f member,XADD key MAXLEN count LIMIT count newid f value,` +
			`XLEN key,XRANGE key edge edge,XRANGE key edge edge COUNT sample,XREVRANGE key edge edge,XREVRANGE key + - COUNT count,` +
			`XREAD STREAMS key after,XREAD COUNT sample STREAMS key key after after,XREAD word STREAMS key after,XDEL key id id id,` +
			`XTRIM key MAXLEN count,XTRIM key MINID id,XTRIM key MAXLEN = count MINID id,XTRIM key LIMIT count,XTRIM key MAXLEN ~ count LIMIT count,` +
			`XSETID key newid,XSETID key id ENTRIESADDED count MAXDELETEDID id,XINFO STREAM key,XINFO STREAM key FULL,XINFO STREAM key FULL COUNT sample`,
		blocking: `XREAD BLOCK 2 STREAMS key after`,
	},
	// The bytes of a sketch differ, so it meets no commands on strings.
	"sketch": {
		add: "PFADD", element: "member", others: "hash list",
		forms: `PFADD key,PFADD key member,PFADD key members,PFCOUNT key,PFCOUNT key key,PFMERGE key,PFMERGE key key key,SET key value`,
	},
	"string": {
		add: "APPEND", element: "member", others: "hash list set zset stream",
		forms: `GET key,MGET key key,SET key value,SET key value option,SETNX key value,GETSET key value,GETDEL key,GETEX key PERSIST,MSETNX key value key value,` +
			`APPEND key value,STRLEN key,GETRANGE key index index,SETRANGE key index value,GETBIT key offset,SETBIT key index bit,BITCOUNT key index index,` +
			`INCR key,DECRBY key integer,INCRBYFLOAT key float,BITFIELD key GET field index,BITFIELD key SET field index 1`,
	},
}

// formsOnAnyType are the commands that ignore the type of a key.
var formsOnAnyType = strings.Split(`TYPE key,EXISTS key key,DEL key,RENAME key key,RENAMENX key key,COPY key key,COPY key key REPLACE,`+
	`EXPIRE key seconds,PEXPIREAT key datems,EXPIREAT key 4000000000 when,PERSIST key,TTL key`, ",")

// formsOnDatabases take a key to another database and back.
var formsOnDatabases = []string{
	"MOVE {a}k 15;SELECT 15;MOVE {a}k 0;SELECT 0",
	"COPY {a}k {d}k DB 15 REPLACE;SELECT 15;COPY {d}k {b}k DB 0 REPLACE;DEL {d}k;SELECT 0",
}

func formsIn(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

// formsOnCollections returns the forms of all families.
func formsOnCollections() (forms []string) {
	for f := range maps.Values(families) {
		forms = slices.Concat(forms, formsIn(f.forms), formsIn(f.blocking))
	}
	return forms
}

// layout is the size of a collection: the number of its elements, and the bytes of each. Elements
// without a width are integers.
type layout struct{ elements, width int }

// layouts are around the sizes at which a collection changes its shape. An episode varies the number a little.
var layouts = []layout{
	{3, 0},
	{64, 0},    // the entries of a leaf
	{9, 100},   // the bytes of a leaf
	{2, 1990},  // the bytes of a head, for a hash and a sorted set
	{2, 4090},  // and for the other types
	{200, 0},   // two levels
	{97, 300},  // the children of a node
	{150, 500}, // three levels
	{2048, 0},  // three levels of full leaves, and a removal that copies the rest
}

// layoutsOf returns the layouts of a family. The first pass is the only one by default, and leaves the
// slowest layout to lists.
func layoutsOf(family string, pass int) []layout {
	switch {
	case family == "string", family == "sketch":
		return layouts[:2]
	case pass == 0 && family != "list":
		return layouts[:len(layouts)-1]
	default:
		return layouts
	}
}

// episode writes scripts for a few keys, most of which have one type and size.
type episode struct {
	*author
	family family
	layout layout
	keys   []string
	// lastID is the first part of the last ID for a stream.
	lastID int
}

func newEpisode(a *author, f family, l layout) *episode {
	l.elements = max(1, l.elements+a.IntN(5)-2)
	e := &episode{author: a, family: f, layout: l, keys: []string{"{a}k", "{b}k", a.pick(tags) + "other"}}
	a.words = e.word
	return e
}

// member returns the element with a number.
func (e *episode) member(number int) string {
	return fmt.Sprintf("%-*d", e.layout.width, number)
}

// near returns a number up to a little above the length of the collections.
func (e *episode) near() int { return e.IntN(e.layout.elements + 3) }

// word returns the words for a placeholder that depends on the episode, or nil.
func (e *episode) word(placeholder string) []string {
	usual, odd := e.choices(placeholder)
	switch {
	case placeholder == "members":
		var members []string
		for first := e.near(); len(members) == 0 || e.IntN(30) > 0; {
			members = append(members, e.member(first+len(members)))
		}
		return members
	case usual == nil:
		return nil
	case odd != nil && e.IntN(e.oddity) == 0:
		return []string{e.pick(odd)}
	default:
		return []string{e.pick(usual)}
	}
}

var oddIDs = []string{
	"", "-", "+", "(", "(-", "1-", "-1", "1--1", "1-2-3", "+1", " 1", "01-01", "1-*", "a", "0", "0-0", "0-*", "(0-0", "1\x00a", "18446744073709551616",
	"18446744073709551615", "18446744073709551615-18446744073709551615", "(18446744073709551615-18446744073709551615",
}

func (e *episode) choices(placeholder string) (usual, odd []string) {
	near := strconv.Itoa(e.near())
	switch placeholder {
	case "key":
		return []string{e.keys[0], e.keys[0], e.keys[0], e.keys[0], e.keys[1], e.keys[1], e.keys[1], e.keys[2]}, nil
	case "member":
		return []string{e.member(e.near())}, []string{"", "\xff\x00\r\n", "-0", "007", strings.Repeat("x", 1100), strings.Repeat("y", 4200)}
	case "position":
		return []string{near, near, "-1" + near[1:], "0", "1", "63", "64", "-1", "-1", "-2", "-65"}, oddIntegers
	case "count":
		return []string{near, "0", "1", "2", "3", "70"}, slices.Concat(oddIntegers, []string{"-1"})
	case "sample":
		return []string{near, "0", "1", "2", "-1", "-2", "-70"}, oddIntegers
	case "rank": // the lowest integer overflows in Redis 7.0
		return []string{"1", "2", "3", "-1", "-2"}, []string{"0", "x", "", "9223372036854775807", "-9223372036854775807"}
	case "score":
		return []string{near, near, near, "-" + near, near + ".1", "0", "1", "1", "1e17", "-inf", "inf"}, slices.Concat(oddIntegers, oddFloats)
	case "bound":
		return []string{near, near, "(" + near, "(1", "0", "(-0", "-inf", "+inf", "(-inf", "(inf"}, slices.Concat(oddIntegers, oddFloats, []string{"(", "((1", "( 1"})
	case "lex":
		return []string{"[" + e.member(e.near()), "(" + e.member(e.near()), "[" + near, "-", "+"}, []string{"", "[", "(", "a", "+a", "-\x00", "[\xff"}
	case "id":
		return []string{near, near + "-0", near + "-1"}, oddIDs
	case "edge":
		return []string{near, near + "-0", "(" + near, "(" + near + "-0", "-", "+"}, oddIDs
	case "after":
		return []string{near, near + "-0", "0", "$"}, slices.Concat(oddIDs, []string{">"})
	case "newid":
		e.lastID++
		return []string{strconv.Itoa(e.lastID), strconv.Itoa(e.lastID) + "-1", strconv.Itoa(e.lastID) + "-*"}, nil
	default:
		return nil, nil
	}
}

// fillKey returns the commands that give a key a value of a family. A list gets equal elements too.
func (e *episode) fillKey(key string, f family, elements int) (script []step) {
	e.lastID = 0
	form := strings.Fields(f.element)
	for i := range elements {
		if i%500 == 0 || f.add == "XADD" || f.add == "APPEND" {
			script = append(script, step{args: []string{f.add, key}})
		}
		args := e.fill(form)
		if at := slices.Index(form, "member"); f.add != "RPUSH" {
			args[at] = e.member(i)
		}
		last := &script[len(script)-1]
		last.args = append(last.args, args...)
	}
	return script
}

func (e *episode) otherFamily() family { return families[e.pick(strings.Fields(e.family.others))] }

// setUp returns the commands that replace the keys.
func (e *episode) setUp() []step {
	e.oddity = 1 << 30
	script := steps("SELECT 15;DEL {a}k {d}k;SELECT 0;DEL " + strings.Join(e.keys, " "))
	script = append(script, e.fillKey(e.keys[2], e.otherFamily(), min(e.layout.elements, 70*e.IntN(2)))...)
	script = append(script, e.fillKey(e.keys[1], e.family, min(e.near(), 200))...)
	return append(script, e.fillKey(e.keys[0], e.family, e.layout.elements)...)
}

// dump returns the commands that read the keys, whatever their types are.
func (e *episode) dump() []step {
	script := steps("2:SELECT 0")
	for _, key := range e.keys {
		const reads = "2:PEXPIRETIME key;2:GET key;2:HGETALL key;2:LRANGE key 0 -1;2:SMEMBERS key;2:ZRANGE key 0 -1 WITHSCORES;" +
			"2:XINFO STREAM key FULL COUNT 0;2:PFCOUNT key key"
		script = append(script, steps(strings.ReplaceAll(reads, "key", key))...)
	}
	return script
}

// mixed returns the commands of n forms: most of the family, and some for any or another type.
func (e *episode) mixed(n, conn int, more ...string) (script []step) {
	for range n {
		forms := slices.Concat(formsIn(e.family.forms), more)
		switch e.IntN(2 * e.oddity) {
		case 0:
			forms = formsIn(e.otherFamily().forms)
		case 1:
			forms = formsOnAnyType
		}
		script = append(script, e.commands(1, conn, forms)...)
	}
	return script
}

func (e *episode) plain() []step {
	e.oddity = 5
	script := e.mixed(10, 0, formsIn(e.family.blocking)...)
	if e.IntN(4) == 0 {
		script = append(script, steps(e.pick(formsOnDatabases))...)
	}
	return script
}

// transaction is like [author.transaction]. Another connection may write to the watched keys.
func (e *episode) transaction() (before, script []step) {
	e.oddity = 12
	before = append(steps("WATCH "+e.pick(e.keys)+" "+e.pick(e.keys)), e.mixed(e.IntN(2), 1)...)
	script = append(steps("MULTI"), e.mixed(1+e.IntN(4), 0, formsIn(e.family.blocking)...)...)
	return before, append(script, steps("EXEC")...)
}

// callEach is a script that runs commands, and shows what Lua gets from each. Its arguments are a
// version of the protocol, and each command after its length.
const callEach = `
local function show(v)
	if v == nil or v == false then return tostring(v) end
	if type(v) ~= 'table' or v.err or v.ok then return v end
	if v.double then return string.format('double %.17g', v.double) end
	local shown, names = {}, {}
	for i = 1, table.maxn(v) do shown[i] = show(v[i]) end
	for name in pairs(v.map or v.set or {}) do names[#names+1] = name end
	table.sort(names)
	for _, name in ipairs(names) do
		shown[#shown+1] = (v.map and 'map ' or 'set ') .. name
		if v.map then shown[#shown+1] = show(v.map[name]) end
	end
	return shown
end
redis.setresp(tonumber(ARGV[1]))
local replies, at = {}, 2
while at <= #ARGV do
	local last = at + ARGV[at]
	replies[#replies+1] = show(redis.pcall(unpack(ARGV, at+1, last)))
	at = last + 1
end
return replies`

// lua returns a script of Lua that runs commands. It does not always declare all its keys.
func (e *episode) lua() []step {
	e.oddity = 6
	keys := e.keys[:min(len(e.keys), 1+e.IntN(6))]
	s := step{args: slices.Concat([]string{"EVAL", callEach, strconv.Itoa(len(keys))}, keys), calls: e.mixed(8, 0)}
	s.args = append(s.args, e.pick([]string{"2", "3"}))
	for _, call := range s.calls {
		s.args = append(s.args, strconv.Itoa(len(call.args)))
		s.args = append(s.args, call.args...)
	}
	return []step{s}
}
