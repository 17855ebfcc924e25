package conformance_test

import (
	"crypto/sha1"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file has the forms of the commands on each type, and fills them in for keys of a given size.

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
	// The next two are sorted sets whose scores keep the members in the order of their bytes. In other sets,
	// a range of members has no meaning in Redis.
	"equal scores": {
		add: "ZADD", element: "0 member", others: "hash list string",
		forms: `ZADD key 0 member 0 value,` + formsOnRangesOfMembers,
	},
	"rising scores": {
		add: "ZADD", element: "rising member", others: "hash list string",
		forms: `ZADD key rising member rising value,` + formsOnRangesOfMembers,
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
		forms: `GET key,MGET key key key,GETDEL key,GETSET key value,SETNX key value,MSET key value key value,MSETNX key value key value,` +
			`SET key value,SET key value,SET key value option,SET key value option option,SET key value expiry,SET key value option expiry option,SET key value expiry expiry,` +
			`SETEX key seconds value,PSETEX key millis value,GETEX key,GETEX key expiry,GETEX key PERSIST,GETEX key option,GETEX key expiry expiry,GETEX key PERSIST expiry,` +
			`STRLEN key,APPEND key value,GETRANGE key index index,SUBSTR key index index,SETRANGE key offset value,GETBIT key offset,SETBIT key offset bit,` +
			`BITCOUNT key,BITCOUNT key index index,BITCOUNT key index index width,` +
			`BITPOS key bit,BITPOS key bit index,BITPOS key bit index index,BITPOS key bit index index width,` +
			`BITOP gate key key,BITOP gate key key key,BITOP gate key key key key,BITOP NOT key key,` +
			`BITFIELD key GET field place SET field place integer,BITFIELD key OVERFLOW spill INCRBY field place integer SET field place integer,BITFIELD_RO key GET field place,BITFIELD_RO key SET u8 0 1,` +
			`INCR key,DECR key,INCRBY key integer,DECRBY key integer,INCRBYFLOAT key float,SET key float;INCRBYFLOAT key float,SET key integer;INCRBY key integer`,
	},
}

const formsOnRangesOfMembers = `ZLEXCOUNT key lex lex,ZRANGEBYLEX key lex lex,ZREVRANGEBYLEX key lex lex LIMIT index index,` +
	`ZRANGE key lex lex BYLEX REV,ZRANGE key lex lex BYLEX LIMIT index index,ZRANGE key lex lex BYLEX WITHSCORES,` +
	`ZRANGESTORE key key lex lex BYLEX,ZRANGESTORE key key lex lex BYLEX REV LIMIT index index,ZREMRANGEBYLEX key lex lex`

// formsOnAnyType are the commands that ignore the type of a key.
var formsOnAnyType = formsIn(`TTL key,PTTL key,EXPIRETIME key,PEXPIRETIME key,PERSIST key,EXPIRE key seconds,PEXPIRE key millis,EXPIREAT key date,PEXPIREAT key datems,` +
	`EXPIRE key seconds when,PEXPIRE key millis when when,EXPIREAT key date when when,PEXPIREAT key datems when,` +
	`EXISTS key key key,TOUCH key key,TYPE key,DEL key,DEL key key,UNLINK key key,RENAME key key,RENAMENX key key,COPY key key,COPY key key REPLACE`)

// formsOnDatabases name a database, which a script of Lua may not do.
var formsOnDatabases = formsIn(`COPY key key DB db REPLACE,COPY key key DB db,MOVE key db`)

func formsIn(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

// formsOfFamilies returns the forms of all families.
func formsOfFamilies() (forms []string) {
	for f := range maps.Values(families) {
		forms = slices.Concat(forms, formsIn(f.forms), formsIn(f.blocking))
	}
	return forms
}

// layout is the size of a collection: the number of its elements, and the bytes of each. Elements
// without a width are integers.
type layout struct{ elements, width int }

// layouts are around the sizes at which a collection changes its shape. A program varies the number a
// little. Large ones are rare, because they take most of the time.
var layouts = []weighted[layout]{
	{20, layout{0, 100}}, // no key at first
	{35, layout{3, 0}},
	{50, layout{64, 0}},   // the entries of a leaf
	{55, layout{9, 100}},  // the bytes of a leaf
	{12, layout{2, 1990}}, // the bytes of a head, for a hash and a sorted set
	{12, layout{2, 4090}}, // and for the other types
	{10, layout{200, 0}},  // two levels
	{3, layout{97, 300}},  // the children of a node
	{2, layout{150, 500}}, // three levels
	{1, layout{2048, 0}},  // three levels of full leaves, and a removal that copies the rest
}

// episode writes commands for a few keys, most of which have one type and size.
type episode struct {
	*author
	family family
	layout layout
	// keys are two of the family, and one that begins with another type.
	keys [3]string
	// databases are the one of most commands, and another one.
	databases [2]string
	// lastID is the first part of the last ID for a stream.
	lastID int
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
		usual := min(30, 2+3000/(1+e.layout.width)) // enough to fill some pages
		for first := e.near(); len(members) == 0 || e.IntN(usual) > 0; {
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
	case "db":
		return e.databases[:], placeholders["db"].odd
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
		return []string{near, near + "-0", "0", "$"}, slices.DeleteFunc(slices.Concat(oddIDs, []string{">"}), func(id string) bool {
			return id == "+" // it is valid since Redis 7.4
		})
	case "newid":
		e.lastID++
		return []string{strconv.Itoa(e.lastID), strconv.Itoa(e.lastID) + "-1", strconv.Itoa(e.lastID) + "-*"}, nil
	default:
		return nil, nil
	}
}

// fillKey returns the commands that give a key a value of a family. A list gets equal elements too.
func (e *episode) fillKey(key string, f family, elements int) (script []rawredis.Step) {
	e.lastID = 0
	form := strings.Fields(f.element)
	for i := range elements {
		if i%500 == 0 || f.add == "XADD" || f.add == "APPEND" {
			script = append(script, rawredis.Step{Args: []string{f.add, key}})
		}
		args := e.fill(form)
		if at := slices.Index(form, "member"); f.add != "RPUSH" {
			args[at] = e.member(i)
		}
		last := &script[len(script)-1]
		last.Args = append(last.Args, args...)
	}
	return withRisingScores(script)
}

// withRisingScores replaces each word "rising" with a score for the member after it. The score is the
// first three bytes of the member, so a higher member never has a lower score.
func withRisingScores(script []rawredis.Step) []rawredis.Step {
	for _, s := range script {
		for i := 1; i < len(s.Args); i++ {
			if s.Args[i-1] == "rising" {
				first := []byte(s.Args[i] + "\x00\x00\x00")
				s.Args[i-1] = strconv.Itoa(int(first[0])<<16 | int(first[1])<<8 | int(first[2]))
			}
		}
	}
	return script
}

func (e *episode) otherFamily() family { return families[e.pick(strings.Fields(e.family.others))] }

// mixed returns the commands of n forms. Most are of the family, and some for any or another type. A
// script of Lua gets only those that it may call.
func (e *episode) mixed(n int, forLua bool) (script []rawredis.Step) {
	for range n {
		forms := formsIn(e.family.forms)
		if !forLua {
			forms = append(forms, formsIn(e.family.blocking)...)
		}
		switch draw := e.IntN(20); {
		case draw == 0:
			forms = formsIn(e.otherFamily().forms)
		case draw == 1 && !forLua:
			forms = formsOnDatabases
		case draw <= 3:
			forms = formsOnAnyType
		}
		script = append(script, e.commands(1, 0, forms)...)
	}
	return withRisingScores(script)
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

// callEachOrFail is like callEach, but ends at the first command that fails.
var callEachOrFail = strings.Replace(callEach, "redis.pcall", "redis.call", 1)

// lua returns a script of Lua that runs commands. It declares all its keys, some, or none.
func (e *episode) lua(byDigest bool) rawredis.Step {
	s := rawredis.Step{Args: []string{"EVAL", e.pick([]string{callEach, callEach, callEachOrFail})}, Calls: e.mixed(1+e.IntN(5), true)}
	if byDigest {
		s.Args = []string{"EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(s.Args[1])))}
	}
	if e.IntN(20) == 0 {
		s.Args[0] += "_RO"
	}
	declared := e.keys[:min(len(e.keys), e.IntN(6))]
	s.Args = append(s.Args, strconv.Itoa(len(declared)))
	s.Args = append(s.Args, declared...)
	s.Args = append(s.Args, e.pick([]string{"2", "3"}))
	for _, call := range s.Calls {
		s.Args = append(s.Args, strconv.Itoa(len(call.Args)))
		s.Args = append(s.Args, call.Args...)
	}
	return s
}
