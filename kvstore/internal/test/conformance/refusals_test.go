package conformance_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// phpredis turns the code ERR into false, so that code is only for what Redis refuses too.
func TestRefusalsThatRedisDoesNotHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		c := w.RawRedis()
		longKey := strings.Repeat("k", api.MaxKeyBytes+1)
		c.Do(rawredis.Steps("HELLO 2;SET kept v"))
		eval := func(source string) []string { return []string{"EVAL", source, "1", "k"} }
		for _, tc := range []struct {
			want string
			args []string
		}{
			{"UNSUPPORTED unknown command 'xreadgroup'", []string{"xreadgroup", "GROUP", "g", "c", "STREAMS", "k", ">"}},
			{"UNSUPPORTED unknown subcommand 'GROUPS'", []string{"XINFO", "GROUPS", "k"}},
			{"UNSUPPORTED unknown command 'JSON.SET'", []string{"JSON.SET", "k", "$", "1"}},
			{"UNSUPPORTED unknown command 'WAITAOF'", []string{"WAITAOF", "0", "0", "0"}},
			{"UNSUPPORTED unknown subcommand 'MYSHARDID'", []string{"CLUSTER", "MYSHARDID"}},
			{"UNSUPPORTED unknown command 'SORT'", []string{"COMMAND", "GETKEYS", "SORT", "k"}},
			{"UNSUPPORTED ", eval(`return os.clock()`)},
			{"UNSUPPORTED ", eval(`return os.getenv("HOME")`)},
			{"UNSUPPORTED ", eval(`return cjson.new()`)},
			{"UNSUPPORTED ", eval(`return redis.call("client", "help")`)},
			{"UNSUPPORTED Unknown option", []string{"CONFIG", "SET", "save", ""}},
			{"UNSUPPORTED syntax error", []string{"SET", "k", "new", "IFEQ", "old"}},
			{"UNSUPPORTED key", []string{"SET", "", "v"}},
			{"UNSUPPORTED Unknown Redis command", eval(`redis.call("sort", KEYS[1])`)},
			{"UNSUPPORTED Unknown Redis command", eval(`return redis.pcall("scan", 0)`)},
			{"UNSUPPORTED This Redis command", eval(`redis.call("move", KEYS[1], 1)`)},
			{"UNSUPPORTED ", eval(`return coroutine.wrap(function() end)`)},
			{"UNSUPPORTED ", eval(`return cmsgpack.unpack_one("")`)},
			{"UNSUPPORTED ", eval(`cjson.encode_sparse_array(true)`)},

			{"LIMIT key", []string{"SET", longKey, "v"}},
			{"LIMIT value", []string{"SETBIT", "k", strconv.Itoa(8 * limits.MaxValue), "1"}},
			{"LIMIT ", eval(`redis.call("setrange", KEYS[1], 2^24, "x")`)},
			{"LIMIT ", eval(`return ("x"):rep(1e9)`)},
			{"LIMIT ", eval("return 1 --" + strings.Repeat("x", 100_000))},

			{"ERR unknown command 'NONSENSE'", []string{"NONSENSE"}},
			{"ERR unknown command 'SENTINEL'", []string{"SENTINEL", "MASTERS"}},
			{"ERR unknown subcommand", []string{"CLIENT", "MAINT_NOTIFICATIONS", "ON"}},
			{"ERR syntax error", []string{"SET", "k", "v", "NX", "XX"}},
			{"ERR key", []string{"GET", ""}},
			{"ERR key", []string{"EXISTS", longKey}},
			{"ERR Unknown Redis command", eval(`redis.call("nonsense")`)},
			{"ERR Wrong number of args", eval(`redis.call("echo")`)},
			{"ERR Wrong number of args", eval(`redis.call("time", "x")`)},
			{"ERR Wrong number of args", eval(`redis.call("ping", "x", "y")`)},
			{"ERR This Redis command is not allowed", eval(`redis.call("MULTI")`)},
			{"ERR This Redis command is not allowed", eval(`redis.call("config", "get", "save")`)},
			{"ERR ", eval(`table.nonsense()`)},
			{"ERR user_script:1: the script ", eval(`error("the script fails")`)},
		} {
			if got := c.Do([]rawredis.Step{{Args: tc.args}})[0].Raw; !strings.HasPrefix(got, "-"+tc.want) {
				t.Errorf("%.60q: got %.200q, want %s", tc.args, got, tc.want)
			}
		}
		if got := c.Do(rawredis.Steps("DBSIZE"))[0].Text; got != "1" {
			t.Errorf("there are %s keys", got)
		}
		if lines := strings.Count(w.Logged(), "that Redis would execute"); lines == 0 || lines > 5 {
			t.Errorf("the log has %d lines about the refusals", lines)
		}
	})
}

// These are the refusals of the test above that need many megabytes.
func TestRefusalsOfLargeRequests(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		c := testworld.Start(t).RawRedis()
		largest := strings.Repeat("v", limits.MaxValue)
		c.Do([]rawredis.Step{{Args: []string{"HELLO", "2"}}, {Args: []string{"SET", "full", largest}}})
		eval := func(source string) []string { return []string{"EVAL", source, "1", "k"} }
		for _, tc := range []struct {
			want string
			args []string
		}{
			{"LIMIT value", []string{"SET", "k", largest + "v"}},
			{"LIMIT value", []string{"APPEND", "full", "v"}},
			{"LIMIT the command", []string{"MSET", "a", largest, "b", largest, "c", largest, "d", largest, "e", largest}},
			{"LIMIT too many keys", strings.Fields("WATCH" + strings.Repeat(" k", limits.Large.Keys+1))},
			{"LIMIT ", eval(`redis.call("set", KEYS[1], ("x"):rep(2^24 + 1))`)},
			{"LIMIT ", eval(`for i = 1, 10 do redis.call("copy", "full", "{k}" .. i) end`)},
			{"LIMIT ", eval(`for i = 1, 10 do redis.call("copy", "full", "k" .. i) end`)},
			{"LIMIT ", eval(`local s, all = ("x"):rep(2^24), {} for i = 1, 12 do all[i] = s end return all`)},
			{"LIMIT ", eval(`for i = 1, 140000 do redis.call("get", "{k}" .. i) end`)},
		} {
			if got := c.Do([]rawredis.Step{{Args: tc.args}})[0].Raw; !strings.HasPrefix(got, "-"+tc.want) {
				t.Errorf("%.60q: got %.200q, want %s", tc.args, got, tc.want)
			}
		}
		if got := c.Do(rawredis.Steps("DBSIZE"))[0].Text; got != "1" {
			t.Errorf("there are %s keys", got)
		}
	})
}

// Every command and subcommand of a real Redis either works, or fails with another code than ERR.
func TestNoCommandIsMerelyUnknown(t *testing.T) {
	t.Parallel()
	theirs := rawredis.Dial(t, startRedis(t))
	w := testworld.Start(t, testworld.OnLoopback(t))
	names := theirs.Do(rawredis.Steps("COMMAND LIST"))[0].Texts()
	if len(names) < 300 {
		t.Errorf("Redis has listed only %d commands", len(names))
	}
	for _, name := range names {
		args := strings.Split(name, "|")
		inScript := append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, args...)
		for _, got := range w.RawRedis().Do([]rawredis.Step{{Args: inScript}, {Args: args}}) {
			if strings.HasPrefix(strings.ToLower(got.Text), "err unknown") {
				t.Errorf("%s: %s", name, got.Text)
			}
		}
	}
}

// phpredis sends neither HELLO nor CLIENT SETINFO, and raises only some forms of errors.
func TestRefusalsForClientsThatDoNotIntroduceThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		const transaction = "MULTI;SET k v;SETRANGE k 20000000 v;EXEC"
		for script, want := range map[string]string{
			transaction:                                    "*2\r\n-LIMIT ",
			"HELLO 2;" + transaction:                       "-LIMIT ",
			"READONLY;" + transaction:                      "-LIMIT ",
			"MULTI;SORT k":                                 "-UNSUPPORTED ",
			"READONLY;SORT k":                              "-CLUSTERDOWN UNSUPPORTED ",
			"HELLO 2;READONLY;SORT k":                      "-UNSUPPORTED ",
			"MULTI;SET k v;INCR k;EXEC":                    "-ERR value is not an integer",
			"CLIENT SETINFO LIB-NAME other;" + transaction: "-LIMIT ",
		} {
			c := w.RawRedis()
			replies := c.Do(rawredis.Steps(script))
			if got := replies[len(replies)-1].Raw; !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", script, got, want)
			}
		}
		if got := w.RawRedis().Do(rawredis.Steps("EXISTS k"))[0].Text; got != "0" {
			t.Error("a transaction that failed has written a key")
		}
	})
}
