package conformance_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file has the author of random commands, and the scripts that compare_test.go sends to the
// store and to Redis.

// A key is a tag and a name. The tags are in four partitions, so at least two are on other nodes.
var (
	tags     = []string{"{a}", "{b}", "{c}", "{d}"}
	keyNames = []string{"k", "a-b", "a^\xe9"}
)

// databases are those that the scripts use. A script leaves the second connection in the last one.
var databases = []string{"15", "0"}

func allKeys() (keys []string) {
	for _, tag := range tags {
		for _, name := range keyNames {
			keys = append(keys, tag+name)
		}
	}
	return keys
}

// fixedDates is the earliest absolute expiry in the future, in seconds. All relative ones end before it.
const fixedDates = 4_000_000_000

var (
	oddIntegers = []string{
		"007", "+1", "-0", "00", "1e3", "0x10", "1.0", "1_0", " 1", "1 ", "", "-", "NX",
		"9223372036854775807", "-9223372036854775808", "9223372036854775808", "-9223372036854775809", "18446744073709551616",
	}
	oddFloats = []string{
		"inf", "-inf", "+Infinity", "infinit", "nan", "0x1p3", "0X1.8P-1", "0x.8", "0x1e3", "0x", "0x1p", "1p3", "0b1", "0o7", "0x1_0", ".", ".5", "5.", "1e", "1E+2",
		"1e-17", "4e-18", "-4e-18", "1e308", "1e4932", "-1e4932", "1.2e4932", "1e-4940", "1e-5000", "0e5000", "1e99999999999999999999", "0e99999999999999999999",
		"123456789012345678901234567890.5", "1\x00", "1\n", "\t1", "--1", "+-1",
	}
	// oddTimes have passed, are invalid, or are far away. So no key expires during a test.
	oddTimes = slices.Concat(oddIntegers, []string{"0", "0", "-1", "-1", "-9223372036854776", "9223372036854775", "9223372036854776", "99999999999999"})
)

// placeholders have the usual words for a placeholder of a form, and the odd ones.
var placeholders = map[string]struct{ usual, odd []string }{
	"value":   {[]string{"0", "7", "-1", "10", "0.1", "", "hello", "\xff\x00\x81\r\n"}, slices.Concat(oddIntegers, oddFloats, []string{"GET", "EX"})},
	"integer": {[]string{"0", "1", "-1", "5", "-300", "9223372036854775806"}, oddIntegers},
	"float":   {[]string{"0.1", "0.2", "-0.3", "3", "1e3", "5.0e-3", "-7"}, slices.Concat(oddIntegers, oddFloats)},
	"index":   {[]string{"0", "1", "2", "7", "9", "100", "-1", "-2", "-9", "-100"}, oddIntegers},
	"offset":  {[]string{"0", "1", "6", "7", "8", "30"}, slices.Concat(oddIntegers, []string{"-1", "4294967296"})},
	"bit":     {[]string{"0", "1"}, []string{"2", "-1", "01", "-0", "+1", ""}},
	"width":   {[]string{"BIT", "BYTE", "bit"}, []string{"BITS", ""}},
	"gate":    {[]string{"AND", "OR", "xor"}, []string{"NOT", "NAND", ""}},
	"option":  {[]string{"NX", "XX", "GET", "get", "KEEPTTL"}, []string{"PERSIST", "nx", "GT", ""}},
	"when":    {[]string{"NX", "XX", "GT", "LT", "gt"}, []string{"GET", "", "a\tb", strings.Repeat("é", 100)}},
	"db":      {databases, slices.Concat(oddIntegers, []string{"16", "-1", "2147483648"})},
	"cursor":  {[]string{"0"}, slices.Concat(oddIntegers, []string{"-1", "+0", "5"})},
	"type":    {[]string{"string", "STRING"}, []string{"hash", "none", ""}},
	"pattern": {[]string{"*", "{a}*", "*k", "*a[-_]b", "?b?*", "*[^k]", "{[a-c]}a?b"}, []string{"", "**", "*\\-b", "*[", "*[b-a]", "*\\", "*[]", "*[^]", "*[a-]b", "*[\x80-\xff]", "*[a-\xff]", "\\{a}k", "{a}k"}},
	"name":    {[]string{"me", ""}, []string{"a b", "é", "a\n", "~!"}},
	"word":    {[]string{"NOPE", "nope"}, []string{"", "a\r\nb", "a\tb", "a\x00b", "it's", strings.Repeat("é", 100)}},
	"version": {[]string{"2", "3"}, []string{"1", "4", "02", "x", ""}},
	"flush":   {[]string{"SYNC", "async"}, []string{"NOW", ""}},
	"field":   {[]string{"u1", "u8", "i8", "i5", "u16", "u63", "i64"}, []string{"u64", "i65", "i0", "U8", "I8", "u", "8", "i08", ""}},
	"place":   {[]string{"0", "3", "8", "13", "#0", "#2"}, slices.Concat(oddIntegers, []string{"#", "#-1", "-1", "4294967296"})},
	"spill":   {[]string{"WRAP", "SAT", "fail"}, []string{"NO", ""}},
	"end":     {[]string{"LEFT", "right"}, []string{"MIN", ""}},
	"side":    {[]string{"BEFORE", "after"}, []string{"LEFT", ""}},
	"extreme": {[]string{"MIN", "max"}, []string{"LEFT", ""}},
	"total":   {[]string{"SUM", "MIN", "max"}, []string{"AVG", ""}},
	"flag":    {[]string{"NX", "XX", "GT", "lt", "CH"}, []string{"INCR", "GET", ""}},
	"numkeys": {[]string{"2"}, slices.Concat(oddIntegers, []string{"0", "1", "-1", "9"})},
	"timeout": {[]string{"0.002"}, []string{"-1", "x", "", "nan", "1 "}},
	"glob":    {[]string{"*", "1*", "*2*", "?", "[1-3]?*"}, []string{"", "**", "\\1*", "*[", "[^1]*"}},
	"seconds": {nil, oddTimes},
	"millis":  {nil, oddTimes},
	"date":    {[]string{"1", "4000000000", "4000000001", "4100000000"}, oddTimes},
	"datems":  {[]string{"1", "4000000000000", "4000000000001", "4000000000499", "4000000000500", "4000000001000"}, oddTimes},
}

// A form is a command with placeholders in lower case. A semicolon separates commands.
var (
	formsOnKeys = slices.Concat(formsIn(families["string"].forms), formsOnAnyType, formsOnDatabases, []string{"SELECT db"})
	// Redis counts an expired key until a command has touched it, so EXISTS precedes DBSIZE.
	otherRedisForms = strings.Split(`KEYS pattern,KEYS pattern,SCAN 0 COUNT 1000 MATCH pattern,SCAN 0 COUNT 1000 TYPE type,SCAN cursor COUNT 1000,SCAN 0 COUNT index,SCAN 0 word word,`+
		`EXISTS all;DBSIZE,RANDOMKEY,FLUSHALL flush,FLUSHDB,WATCH key,UNWATCH,MULTI;MULTI;DISCARD,DISCARD,EXEC,`+
		`PING,PING value,ECHO value,TIME,READONLY,READWRITE,AUTH word,AUTH word word,HELLO,HELLO version,HELLO version SETNAME name;CLIENT GETNAME,HELLO version word,`+
		`CLIENT SETNAME name,CLIENT GETNAME,CLIENT ID,CLIENT word,CONFIG GET databases,CONFIG GET word save,CONFIG GET max*,CONFIG word,`+
		`COMMAND COUNT,COMMAND INFO word,COMMAND DOCS word,COMMAND word,INFO server,CLUSTER KEYSLOT key,CLUSTER MYID,CLUSTER word,word,word word value word`, ",")
	expiryForms = []string{"EX seconds", "px millis", "EXAT date", "PXAT datems"}
)

// rareScripts are cases that random scripts seldom reach.
var rareScripts = []string{
	"SET {a}k 0.1;INCRBYFLOAT {a}k 0.2;INCRBYFLOAT {a}k 0e99999999999999999999;INCRBYFLOAT {a}k 1e99999999999999999999;SET {a}k 007;INCR {a}k",
	"SET {a}k 1e4932;INCRBYFLOAT {a}k 1e4932;INCRBYFLOAT {a}k -1e4931;BITCOUNT {a}k -1 -2 BITS;BITCOUNT {a}k -2 -1 BITS",
	"SET {a}k \xff\xff\xff\xff\xff\xff\xff\xff\xff\xff;BITPOS {a}k 0;BITPOS {a}k 0 2;BITPOS {a}k 0 10;BITPOS {a}k 0 2 -1;BITPOS {a}k 0 0 79 BIT;BITPOS {a}k 1 -20 -30;" +
		"BITPOS {a}k 1 77 78 BIT;BITPOS {a}k 1 0 x y;BITOP NOT {b}k {a}k;SETBIT {b}k 70 1;BITPOS {b}k 1 3 69 BIT;BITPOS {b}k 1 3 70 BIT;BITCOUNT {a}k 3 70 BIT",
	"SET {a}k abcdefghijklmnopqrs;SET {b}k 0123456789 EX 3600000;BITOP XOR {c}k {a}k {b}k {a}k;BITOP XOR {d}k {a}k {a}k;BITOP AND {b}k {a}k {b}k {a}k;" +
		"BITOP OR {a}k {b}k {c}k {a}none;BITOP AND {c}k {a}none {a}k;BITOP OR {d}k {a}none",
	"COPY {a}k {a}a-b DB 2147483648;SELECT 2147483648;SCAN +0 COUNT 1000;SCAN  COUNT 1000;SCAN -",
	"NOPE a\x00b a\tb;CLIENT NOPE;CLIENT GETNAME x;CONFIG GET;CLUSTER KEYSLOT;HELLO 2 SETNAME é;MULTI;CLIENT NOPE;EXEC",
	"SET {b}k x PXAT 4000000000499;PEXPIRETIME {b}k;EXPIRETIME {b}k;RENAME {b}k {b}a-b;PEXPIREAT {b}a-b 4000000000500 GT;EXPIRETIME {b}a-b",
	"DEL {c}k;WATCH {c}k;2:SET {c}k x;2:DEL {c}k;MULTI;SET {c}k y;EXEC",
	"SELECT 15;WATCH {c}k;SELECT 0;2:SET {c}k x;MULTI;GET {c}k;SELECT 15;SET {c}k y;SELECT 16;APPEND {c}k z;EXEC;GET {c}k",
	"SELECT 15;WATCH {c}k;SELECT 0;WATCH {c}k;2:SELECT 15;2:SET {c}k x;MULTI;SELECT 15;EXEC;SET {c}k 0",
	"SELECT 0;DEL {d}k;SELECT 15;SET {d}k x PXAT 4000000000000;WATCH {d}k;COPY {d}k {d}k DB 0;MOVE {d}k 0;MULTI;EXEC;FLUSHDB;MOVE {d}k 15;SELECT 0;MOVE {d}k 15;FLUSHALL",
	"SELECT 15;WATCH {a}k {b}k;SELECT 0;WATCH {b}k;MULTI;MSET {a}k 1 {b}k 2;COPY {a}k {c}k DB 15;MOVE {b}k 15;SELECT 15;RENAME {b}k {d}k;MGET {a}k {b}k {c}k {d}k;EXEC",
}

// author writes random scripts.
type author struct {
	*rand.Rand
	// tag is that of most keys.
	tag string
	// One word in oddity is odd.
	oddity int
	// hours is the last time to live.
	hours int
	// words, if set, returns the words for further placeholders, and nil for the others.
	words func(placeholder string) []string
}

func (a *author) pick(from []string) string { return from[a.IntN(len(from))] }

func (a *author) key() string {
	switch {
	case a.IntN(25*a.oddity) == 0:
		return ""
	case a.IntN(3) == 0:
		return a.pick(allKeys())
	}
	return a.tag + a.pick(keyNames)
}

// ttl returns a time to live that is hours away from all earlier ones. So the moment of a command
// does not decide which of two is greater.
func (a *author) ttl(perHour int) string {
	a.hours = (a.hours + 61_803) % 100_003
	return strconv.Itoa((1 + a.hours) * perHour)
}

func (a *author) fill(form []string) (args []string) {
	for _, word := range form {
		if a.words != nil {
			if words := a.words(word); words != nil {
				args = append(args, words...)
				continue
			}
		}
		switch p, ok := placeholders[word]; {
		case word == "key":
			args = append(args, a.key())
		case word == "all":
			args = append(args, allKeys()...)
		case word == "expiry":
			args = append(args, a.fill(strings.Fields(a.pick(expiryForms)))...)
		case !ok:
			args = append(args, word)
		case a.IntN(a.oddity) == 0:
			args = append(args, a.pick(p.odd))
		case word == "seconds":
			args = append(args, a.ttl(3600))
		case word == "millis":
			args = append(args, a.ttl(3_600_000))
		default:
			args = append(args, a.pick(p.usual))
		}
	}
	return args
}

// commands returns the commands of n forms. Some have too few or too many arguments.
func (a *author) commands(n, conn int, forms []string) (script []rawredis.Step) {
	for range n {
		for _, s := range rawredis.Steps(a.pick(forms)) {
			args := a.fill(s.Args)
			switch a.IntN(8 * a.oddity) {
			case 0:
				// Redis counts the arguments of a subcommand before it runs, and the store's XINFO when it runs.
				if !slices.Contains(s.Args, "all") && s.Name() != "xinfo" {
					args = args[:1+a.IntN(len(args))]
				}
			case 1:
				// Redis 7.0 lacks the option of ZRANK: see TestRankWithScore.
				if !slices.Contains([]string{"discard", "zrank", "zrevrank"}, s.Name()) {
					args = append(args, "MORE")
				}
			}
			script = append(script, rawredis.Step{Conn: conn, Args: args})
		}
	}
	return script
}

// plain returns commands outside of a transaction.
func (a *author) plain() []rawredis.Step {
	a.tag, a.oddity = a.pick(tags), 4
	script := slices.Concat(a.commands(6, 0, formsOnKeys), a.commands(1, 0, otherRedisForms), a.commands(2, 0, formsOnKeys))
	return append(script, rawredis.Steps("UNWATCH")...)
}

// transaction returns a transaction, and what precedes it. Few words are odd, because one error
// undoes everything.
func (a *author) transaction() (before, script []rawredis.Step) {
	a.tag, a.oddity = a.pick(tags), 16
	key := a.tag + a.pick(keyNames)
	switch a.IntN(6) {
	case 0:
		before = rawredis.Steps("DEL " + key + ";WATCH " + key + ";2:SET " + key + " v;2:DEL " + key)
	case 1, 2, 3:
		before = append(rawredis.Steps("WATCH "+key+" "+a.key()), a.commands(a.IntN(3), a.IntN(2), formsOnKeys)...)
	}
	script = append(rawredis.Steps("MULTI"), a.commands(a.IntN(5), 0, formsOnKeys)...)
	if other := a.commands(1, 0, otherRedisForms); a.IntN(3) == 0 && !slices.ContainsFunc(other, endsTransaction) {
		script = slices.Insert(script, 1+a.IntN(len(script)), other...)
	}
	return before, append(script, rawredis.Steps(a.pick(append(slices.Repeat([]string{"EXEC"}, 14), "DISCARD", "EXEC MORE")))...)
}

func endsTransaction(s rawredis.Step) bool { return s.Name() == "exec" || s.Name() == "discard" }
