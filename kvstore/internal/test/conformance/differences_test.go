package conformance_test

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// exchange is a command with the replies of the store and of Redis.
type exchange struct {
	rawredis.Step
	ours, theirs rawredis.Value
	// script has all commands that may have had an effect on the replies.
	script []rawredis.Step
	// queued is set for a command of a transaction.
	queued bool
}

func (x exchange) is(names ...string) bool { return slices.Contains(names, x.Name()) }

func (x exchange) refused(prefix string) bool { return strings.HasPrefix(x.ours.Raw, "-"+prefix) }

// fails reports whether the store's reply is an error with this text, or a list that begins with one.
func (x exchange) fails(text string) bool {
	first := x.ours
	if len(first.Items) > 0 {
		first = first.Items[0]
	}
	return first.Raw[0] == '-' && strings.Contains(first.Text, text)
}

// uses reports whether any argument in the script fulfils a condition.
func (x exchange) uses(f func(arg string) bool) bool {
	return slices.ContainsFunc(x.script, func(s rawredis.Step) bool { return slices.ContainsFunc(s.Args, f) })
}

func (x exchange) usesNumberAbove(limit int64) bool {
	return x.uses(func(arg string) bool {
		n, err := strconv.ParseInt(arg, 10, 64)
		return err == nil && n > limit
	})
}

// difference is a way in which the store is meant to differ from Redis.
type difference struct {
	// doc is the item in docs/reference/redis.md.
	doc string
	// example is a script that shows the difference.
	example string
	excuses func(x exchange) bool
	effect  effect
}

// effect is what a difference means for the data.
type effect int

const (
	// sameData: only this reply differs.
	sameData effect = iota
	// otherData: later replies may differ too.
	otherData
	// undone is like otherData, and the script has not changed the store.
	undone
)

const noCluster = "ERR This instance has cluster support disabled"

var radixTree = regexp.MustCompile(`radix-tree-\w+\r\n:\d+`)

var differences = []difference{{
	doc:     "**Rollback.** If a key command fails in `EXEC`, the whole transaction is rolled back and `EXEC` returns that error.",
	example: "MULTI;SET {a}k x;INCR {a}k;EXEC",
	effect:  undone,
	excuses: func(x exchange) bool {
		return x.is("exec") && (x.refused("ERR") || x.refused("WRONGTYPE")) && slices.ContainsFunc(x.theirs.Items, func(v rawredis.Value) bool { return v.Raw == x.ours.Raw })
	},
}, {
	doc:     "**Keyspace commands.** `MULTI` rejects `KEYS`, `SCAN`, `DBSIZE`, `RANDOMKEY`, `FLUSHALL` and `FLUSHDB`.",
	example: "MULTI;SET {a}k x;DBSIZE;EXEC",
	effect:  undone,
	excuses: func(x exchange) bool {
		return x.queued && x.is("keys", "scan", "dbsize", "randomkey", "flushall", "flushdb") && x.fails("UNSUPPORTED '"+x.Name()+"' is not supported in a transaction")
	},
}, {
	doc:     "**`HELLO` in a transaction** sets the protocol for the entire `EXEC` reply.",
	example: "HELLO 2;MULTI;GET {a}none;HELLO 3;EXEC",
	excuses: func(x exchange) bool {
		return x.queued && x.ours.Raw[0] != '-' && x.theirs.Raw[0] != '-' && x.uses(func(arg string) bool { return arg == "HELLO" }) &&
			(x.is("hello", "config", "command", "info") || x.ours.Plain() == x.theirs.Plain())
	},
}, {
	doc:     "**`WATCH`** ignores a `SET` on a missing key if the expiration time is in the past, because nothing is stored.",
	example: "DEL {a}k;WATCH {a}k;2:SET {a}k x PXAT 1;MULTI;EXEC",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("exec") && x.theirs.IsNil() && slices.ContainsFunc(x.script, func(s rawredis.Step) bool {
			return s.Name() == "set" && strings.Contains(strings.Join(s.Args, " ")+" ", "XAT 1 ")
		})
	},
}, {
	doc:     "**Empty key names** are rejected.",
	example: "SET  x",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.fails("key: must not be empty") && x.uses(func(arg string) bool { return arg == "" })
	},
}, {
	doc:     "**Size limits** are lower for [keys and values](limits.md#keys-and-values) and for [commands and transactions](limits.md#redis-protocol).",
	example: "SETRANGE {a}k 16777216 x",
	effect:  otherData,
	excuses: func(x exchange) bool { return x.fails("LIMIT value: it would have") && x.usesNumberAbove(16_000_000) },
}, {
	doc:     "**TTLs** are capped at 100 years.",
	example: "SET {a}k x EX 99999999999999;TTL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return (x.is("ttl", "pttl") || strings.Contains(x.Name(), "expire")) && x.ours.Raw[0] == ':' && x.theirs.Raw[0] == ':' && x.usesNumberAbove(1e13)
	},
}, {
	doc:     "**`SCAN`** returns different cursors and pages, as do `HSCAN`, `SSCAN` and `ZSCAN` above 512 elements. `SCAN` defaults to a `COUNT` of 100.",
	example: "MSET {a}k 1 {a}a-b 2;SCAN 0 COUNT 1",
	excuses: func(x exchange) bool {
		if !strings.HasSuffix(x.Name(), "scan") || len(x.ours.Items) != 2 || len(x.theirs.Items) != 2 {
			return false
		}
		cursor := x.Args[1]
		if !x.is("scan") {
			cursor = x.Args[2]
		}
		return cursor != "0" || x.ours.Items[0].Text != "0" || x.theirs.Items[0].Text != "0"
	},
}, {
	doc:     "**Random sampling** differs in `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER`.",
	example: "DEL {a}k;SADD {a}k a b c d;SRANDMEMBER {a}k -50;DEL {a}k",
	excuses: func(x exchange) bool {
		return x.is("srandmember", "hrandfield", "zrandmember") && sameShape(x.ours, x.theirs)
	},
}, {
	doc:     "**`SPOP`** likewise picks different random members.",
	example: "DEL {a}k;SADD {a}k " + strings.Join(strings.Split("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ", ""), " ") + ";SPOP {a}k 26;DEL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("spop") && sameShape(x.ours, x.theirs)
	},
}, {
	doc:     "**Blocking commands in scripts** return immediately. Redis 7.0 rejects them.",
	example: "EVAL return{redis.pcall('BLPOP',KEYS[1],0)} 1 {a}none",
	excuses: func(x exchange) bool {
		return x.is("eval") && x.ours.Raw[0] == '*' && strings.Contains(x.theirs.Raw, "not allowed from script")
	},
}, {
	doc:     "**Stream trimming with `~`** removes entries in steps of 100, regardless of size. Without `LIMIT`, one `XADD` removes at most 500.",
	example: "DEL {a}k;XADD {a}k 1 f " + strings.Repeat("x", 5000) + ";XADD {a}k 2 f v;XTRIM {a}k MAXLEN ~ 1;DEL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("xtrim") && slices.Contains(x.Args, "~") && x.ours.Raw[0] == ':' && x.theirs.Raw[0] == ':'
	},
}, {
	doc:     "**`ZRANK`** and `ZREVRANK` support `WITHSCORE`, as in Redis 7.2.",
	example: "ZRANK {a}none m WITHSCORE",
	excuses: func(x exchange) bool {
		return x.is("zrank") && x.Args[len(x.Args)-1] == "WITHSCORE" && x.ours.IsNil()
	},
}, {
	doc:     "**`HSCAN`** supports `NOVALUES`, and `XREAD` the ID `+`, as in Redis 7.4.",
	example: "DEL {a}k;HSET {a}k f v;HSCAN {a}k 0 NOVALUES;DEL {a}k;XREAD STREAMS {a}k +",
	excuses: func(x exchange) bool {
		last := x.Args[len(x.Args)-1]
		return (x.is("hscan") && last == "NOVALUES" || x.is("xread") && last == "+") && x.ours.Raw[0] != '-' && x.theirs.Raw[0] == '-'
	},
}, {
	doc:     "**`MEMORY USAGE`** reports the [stored size of a key](#key-size), not RAM usage.",
	example: "SET {a}k x;MEMORY USAGE {a}k",
	excuses: func(x exchange) bool { return x.is("memory") && x.ours.Raw[0] == ':' && x.theirs.Raw[0] == ':' },
}, {
	doc:     "**`XINFO STREAM`** reports 0 for `radix-tree-keys` and `radix-tree-nodes`.",
	example: "DEL {a}k;XADD {a}k 1 f v;XINFO STREAM {a}k;DEL {a}k",
	excuses: func(x exchange) bool {
		return x.is("xinfo") && radixTree.ReplaceAllString(x.ours.Raw, "") == radixTree.ReplaceAllString(x.theirs.Raw, "")
	},
}, {
	doc:     "**HyperLogLogs** use the Redis format and return the same counts, but their bytes may differ because `PFCOUNT` does not cache its result.",
	example: "DEL {a}k;PFADD {a}k a;PFCOUNT {a}k;GET {a}k;DEL {a}k",
	excuses: func(x exchange) bool {
		// For the sake of that cache, Redis counts PFCOUNT as a write in a script.
		countsReadOnly := strings.Contains(x.theirs.Raw, "not allowed from read-only scripts") &&
			slices.ContainsFunc(withCalls(x.Step), func(s rawredis.Step) bool { return s.Name() == "pfcount" })
		return countsReadOnly || x.is("get") && strings.HasPrefix(x.ours.Text, "HYLL") && strings.HasPrefix(x.theirs.Text, "HYLL")
	},
}, {
	doc:     "**`WATCH` on a HyperLogLog** therefore ignores `PFCOUNT`.",
	example: "DEL {a}k;PFADD {a}k a;WATCH {a}k;PFCOUNT {a}k;MULTI;EXEC;DEL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("exec") && x.theirs.IsNil() && x.uses(func(arg string) bool { return arg == "PFCOUNT" })
	},
}, {
	doc:     "**`WATCH` on a stream** detects `XSETID`. Redis 7.0 does not.",
	example: "DEL {a}k;XADD {a}k 1 f v;WATCH {a}k;XSETID {a}k 2;MULTI;EXEC;DEL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("exec") && x.ours.IsNil() && x.uses(func(arg string) bool { return arg == "XSETID" })
	},
}, {
	doc:     "**`WATCH` on a string** detects a `BITFIELD` that creates or extends the string even though all its writes fail. Redis 7.0 does not.",
	example: "DEL {a}k;WATCH {a}k;BITFIELD {a}k OVERFLOW FAIL SET u1 0 2;MULTI;EXEC;DEL {a}k",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("exec") && x.ours.IsNil() && x.uses(func(arg string) bool { return strings.EqualFold(arg, "FAIL") })
	},
}, {
	doc:     "**Cluster mode** is always enabled, even on a single node, and supports 16 [databases](../store/keys.md#databases).",
	example: "CLUSTER MYID",
	excuses: func(x exchange) bool {
		return x.is("cluster") && x.ours.Raw[0] != '-' && x.theirs.Text == noCluster
	},
}, {
	doc:     "**`READONLY`** enables [replica reads](#read-from-replicas) that are never stale.",
	example: "READONLY",
	effect:  otherData,
	excuses: func(x exchange) bool {
		return x.is("readonly", "readwrite") && x.ours.Text == "OK" && x.theirs.Text == noCluster
	},
}, {
	doc:     "**`AUTH`** fails with a different message on a node that requires no credentials, even for the `default` user. Such a node still [checks tokens](../operate/security.md#disable-authentication).",
	example: "AUTH default x",
	excuses: func(x exchange) bool { return x.is("auth") && x.refused("ERR AUTH is not needed") },
}, {
	doc:     "**Introspection.** `HELLO`, `INFO`, `TIME`, `COMMAND`, `CONFIG GET`, `SLOWLOG`, `CLIENT LIST`, `CLIENT INFO` and `CLIENT ID` return the same reply types as in Redis, but most have fewer fields.",
	example: "HELLO;CONFIG GET max*",
	excuses: func(x exchange) bool {
		sameType := func(a, b rawredis.Value) bool { return a.Raw[0] == b.Raw[0] && a.Raw[0] != '-' }
		if x.is("hello", "time") {
			return sameType(x.ours, x.theirs) && slices.EqualFunc(x.ours.Items, x.theirs.Items, sameType)
		}
		return sameType(x.ours, x.theirs) && (x.is("info", "command", "config") || x.is("client") && x.Args[1] == "ID")
	},
}, {
	doc:     "**Unlisted commands** and subcommands are [not supported](#unsupported-commands).",
	example: "SORT {a}none",
	effect:  otherData,
	excuses: func(x exchange) bool { return x.is("sort") && x.fails("UNSUPPORTED unknown command") },
}}

// excuseFor returns the index of the difference that an exchange shows, or -1.
func excuseFor(x exchange) int {
	return slices.IndexFunc(differences, func(d difference) bool { return d.excuses(x) })
}

func TestDocsListTheDifferencesFromRedis(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/redis.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Differences from Redis\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var listed, want string
	for line := range strings.Lines(section) {
		if strings.HasPrefix(line, "- ") {
			listed += line
		}
	}
	for _, d := range differences {
		want += "- " + d.doc + "\n"
	}
	if listed != want {
		t.Errorf("the section \"Differences from Redis\" of docs/reference/redis.md must list:\n%s", want)
	}
}
