package conformance_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// TestRedisClientsOnThreeNodes runs the functions that take clients.

func evalStep(source string, rest ...string) rawredis.Step {
	return rawredis.Step{Args: append([]string{"EVAL", source}, rest...)}
}

func testScriptsLikeRedis(t *testing.T, plain []*redis.Client) {
	text, err := os.ReadFile("testdata/compared.lua")
	must(t, err)
	theirs, ours := rawredis.Dial(t, startRedis(t)), []*rawredis.Conn{rawredis.Dial(t, plain[0].Options().Addr), rawredis.Dial(t, plain[1].Options().Addr)}
	compare := func(w *rawredis.Conn, script []rawredis.Step, anyError bool) {
		t.Helper()
		got, want := w.Do(script), theirs.Do(script)
		for i := range script {
			if got[i].Raw != want[i].Raw && (!anyError || got[i].Raw[0] != '-' || want[i].Raw[0] != '-') {
				t.Errorf("%s\n got %.500q\nwant %.500q", script[i].Args, got[i].Raw, want[i].Raw)
			}
		}
	}
	for i, w := range ours {
		hello := rawredis.Steps("HELLO " + strconv.Itoa(2+i))
		w.Do(hello)
		theirs.Do(hello)
		for line := range strings.SplitSeq(string(text), "\n") {
			if i > 0 && strings.HasPrefix(line, "-- Errors") {
				break
			}
			if line != "" && !strings.HasPrefix(line, "--") {
				script := append([]rawredis.Step{evalStep(line, "2", "{a}1", "{a}2", "5", "010", "hello")}, rawredis.Steps("GETDEL {a}1;GETDEL {a}2")...)
				compare(w, script, strings.HasSuffix(line, "-- fails"))
			}
		}
		const increment = "EVAL return{redis.call('incr',KEYS[1]),redis.call('incr','{c}n')} 1 {b}n"
		compare(w, rawredis.Steps(strings.ReplaceAll("SELECT 3;$;$;MULTI;$;SELECT 4;$;EXEC;MGET {b}n {c}n;SELECT 0;MGET {b}n {c}n", "$", increment)), false)
		const digest = "63143b6f8007b98c53ca2149822777b3566f9241" // of "return"
		compare(w, rawredis.Steps(strings.ReplaceAll("SCRIPT FLUSH;EVALSHA $ 0;SCRIPT EXISTS $ x;EVAL return 0;EVALSHA_RO $ 1 k;SCRIPT FLUSH ASYNC;SCRIPT EXISTS $;"+
			"MULTI;SCRIPT LOAD return;EVALSHA $ 0;INCR n;EVAL return{KEYS[1]} 1 n;EXEC;EVALSHA "+strings.ToUpper(digest)+" 0;"+
			"EVAL return -1;EVAL return 2 a;EVAL return x;EVAL return;SCRIPT;SCRIPT LOAD;SCRIPT NO;SCRIPT KILL;SCRIPT FLUSH x;"+
			"EVAL_RO return(redis.call('get',KEYS[1])) 1 n;EVAL_RO redis.call('del','n') 0;EVAL return(KEYS) 2  k;"+
			"EVAL #!lua\nreturn(1) 0;EVAL #!js\n 0;EVAL #!lua\tflags=x\n 0;EVAL #!lua\tflags=no-writes\nredis.call('del','n') 0", "$", digest)), false)
	}
}

func wantError(t *testing.T, err error, prefix string) {
	t.Helper()
	if err == nil || !strings.HasPrefix(err.Error(), prefix) {
		t.Errorf("got the error %v, want %s", err, prefix)
	}
}

func testFailedScripts(t *testing.T, plain []*redis.Client) {
	c, ctx := plain[0], t.Context()
	for rest, want := range map[string]string{
		`redis.call("move", KEYS[1], 1)`:                                     "UNSUPPORTED This Redis command is not allowed",
		`error("no")`:                                                        "ERR user_script:1: no",
		`local s = "x" while true do s = s .. s end`:                         "LIMIT the script needs more than 216 MiB",
		`redis.pcall("set", KEYS[1], ("x"):rep(2^24 + 1))`:                   "LIMIT value: 16777217 bytes",
		`local s = ("x"):rep(2^24) return {s, s, s, s, s, s, s, s, s, s, s}`: "LIMIT the reply of the script is too large",
		`local t = {} t[1] = t return t`:                                     "LIMIT the reply of the script is too large",
		`local t = {("x"):rep(7000):byte(1, -1)} t = {t, t, t, t, t, t} t = {t, t, t, t, t} return {t, t, t, t, t}`: "LIMIT the reply of the script is too large",
		`for i = 1, 2e5 do redis.call("get", "{k}" .. i) end`:                                                       "LIMIT the script uses more than 131072 keys",
	} {
		_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Set(ctx, "{k}before", 1, 0)
			p.Eval(ctx, `redis.call("set", KEYS[1], 1) `+rest, []string{"own"})
			return nil
		})
		if err == nil || !strings.HasPrefix(err.Error(), "LIMIT the script did not end") { // on an overloaded machine
			wantError(t, err, want)
		}
		wantNumber(t, c.Exists(ctx, "{k}before", "own"), 0)
	}
}

// Each attempt finds a key that the next client may have taken meanwhile.
func testKeysFromCounter(t *testing.T, plain []*redis.Client) {
	const clients, each = 6, 5
	add := redis.NewScript(`return redis.call("incr", "item:" .. redis.call("incr", KEYS[1]))`)
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			for done := 0; done < each; {
				n, err := add.Run(t.Context(), plain[i%len(plain)], []string{"{q}last"}).Int()
				if err != nil && strings.Contains(err.Error(), "not executed") { // on an overloaded machine
					continue
				}
				if done++; n != 1 || err != nil {
					t.Errorf("an item was written %d times: %v", n, err)
				}
			}
		})
	}
	running.Wait()
	wantNumber(t, plain[0].IncrBy(t.Context(), "{q}last", 0), clients*each)
	wantNumber(t, plain[0].DBSize(t.Context()), 1+clients*each)
}

func testUnknownScripts(t *testing.T, plain []*redis.Client) {
	ctx := t.Context()
	digest, err := plain[0].ScriptLoad(ctx, `return redis.call("incr", KEYS[1]) -- on one node`).Result()
	must(t, err)
	for _, tag := range tags { // their primaries have not loaded it
		must(t, plain[0].EvalSha(ctx, digest, []string{tag}).Err())
	}
	_, err = plain[1].TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Incr(ctx, tags[0])
		p.EvalSha(ctx, digest, tags[:1])
		return nil
	})
	wantError(t, err, "NOSCRIPT")
	wantNumber(t, plain[1].IncrBy(ctx, tags[0], 0), 1)
}

// A script that is repeated for an undeclared key is not overtaken.
func testPipelinedScripts(t *testing.T, plain []*redis.Client) {
	ctx := t.Context()
	for _, tag := range tags {
		var want string
		_, err := plain[0].Pipelined(ctx, func(p redis.Pipeliner) error {
			for i := range 5 {
				p.Append(ctx, tag+"log", "-")
				p.Eval(ctx, `redis.call("get", KEYS[1]) return redis.call("append", ARGV[1], ARGV[2])`, []string{tag, tags[0]}, tag+"log", i)
				p.Incr(ctx, tag)
				want += fmt.Sprint("-", i)
			}
			return nil
		})
		if got := plain[1].Get(ctx, tag+"log").Val(); err != nil || got != want {
			t.Errorf("the log is %q, want %q: %v", got, want, err)
		}
	}
}

func testClusterScripts(t *testing.T, plain []*redis.Client) {
	ctx := t.Context()
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{plain[0].Options().Addr}})
	defer c.Close()
	count := redis.NewScript(`return redis.call("incr", ARGV[1])`)
	must(t, count.Load(ctx, c).Err())
	for _, tag := range tags {
		for i, keys := range [][]string{nil, {tag}, {tag + "n"}, {tags[0]}} {
			if n, err := count.EvalSha(ctx, c, keys, tag+"n").Int(); n != i+1 || err != nil {
				t.Errorf("with the keys %v, the count is %d: %v", keys, n, err)
			}
		}
	}
}

func TestScriptsHaveTheRightsOfTheirCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t, testworld.WithToken(identity.NewToken())), t.Context()
		login := func(role api.Role) *redis.Client {
			token := w.CreateUser(api.User{Name: string(role), Role: role, Prefixes: []string{"{k}own"}})
			transport := &http.Transport{DialContext: w.Dial}
			_, err := identity.Login{Token: token}.Prepare(transport)
			must(t, err)
			return w.Cluster.RedisWith(redis.Options{Addr: w.RedisAddr, Password: token, Dialer: transport.DialTLSContext})
		}
		writer, reader := login(api.RoleReadWrite), login(api.RoleReadOnly)
		_, err := w.Store.Client().Set(ctx, "{k}other", []byte("secret"))
		must(t, err)
		for _, tc := range []struct {
			by            *redis.Client
			source, key   string
			want, refusal string
		}{
			{by: writer, source: `redis.call("mset", KEYS[1], "a", "{k}own2", "b") return "done"`, key: "{k}own", want: "done"},
			{by: reader, source: `return redis.call("get", KEYS[1]) .. redis.call("get", "{k}own2")`, key: "{k}own", want: "ab"},
			// Only the run that lacks {k}own2 asks for the other key.
			{by: reader, source: `return redis.call("get", "{k}own2") or redis.call("get", "{k}other")`, key: "{k}own", want: "b"},
			// KEYS lists only the keys of the user, and no run may see the value of another key.
			{by: reader, source: `return table.concat(redis.call("keys", "*"), " ")`, key: "{k}own", want: "{k}own {k}own2"},
			{by: writer, source: `for i = 1, 9 do redis.call("set", "{k}own-" .. i, 1) end return "done"`, key: "{k}own", want: "done"},
			{by: reader, source: `for i = 1, 9 do assert(redis.call("get", "{k}own-" .. i)) end
				redis.log(redis.LOG_WARNING, redis.call("get", "{k}other") or "")`, key: "{k}own", refusal: "NOPERM"},
			{by: reader, source: `redis.call("del", KEYS[1])`, key: "{k}own", refusal: "NOPERM"},
			{by: reader, source: `redis.call("del", "{k}own2")`, key: "{k}own", refusal: "NOPERM"},
			{by: writer, source: `return 1`, key: "{k}other", refusal: "NOPERM"},
			{by: writer, source: `redis.call("del", KEYS[1]) return redis.pcall("get", "{k}other")`, key: "{k}own", refusal: "NOPERM"},
		} {
			var queued *redis.Cmd
			_, _ = tc.by.TxPipelined(ctx, func(p redis.Pipeliner) error { // the command has the error
				queued = p.Eval(ctx, tc.source, []string{tc.key})
				return nil
			})
			for _, cmd := range []*redis.Cmd{queued, tc.by.Eval(ctx, tc.source, []string{tc.key})} {
				if got, err := cmd.Text(); tc.refusal != "" {
					wantError(t, err, tc.refusal)
				} else if got != tc.want {
					t.Errorf("%s returns %q, %v", tc.source, got, err)
				}
			}
		}
		if strings.Contains(w.Logged(), "secret") {
			t.Error("a script has seen the value of another user")
		}
		wantNumber(t, reader.Exists(ctx, "{k}own", "{k}own2"), 2)
		wantError(t, reader.ScriptFlush(ctx).Err(), "NOPERM")
		w.DeleteUser(string(api.RoleReadOnly))
		wantError(t, reader.Eval(ctx, "return 1", nil).Err(), "NOAUTH")
	})
}

func TestScriptsOfAPipelineGetOnlyTheKeysOfTheirCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.StartThree(t, testworld.WithToken(identity.NewToken()))[0], t.Context()
		token := w.CreateUser(api.User{Name: "app", Role: api.RoleReadWrite, Prefixes: []string{"own"}})
		transport := &http.Transport{DialContext: w.Dial}
		_, err := identity.Login{Token: token}.Prepare(transport)
		must(t, err)
		app := w.Cluster.RedisWith(redis.Options{Addr: w.RedisAddr, Password: token, Dialer: transport.DialTLSContext})

		const count = `redis.call("incr", KEYS[1]) return redis.call("incr", ARGV[1])`
		p := app.Pipeline()
		for i := range 20 { // enough of them are on other nodes
			p.Set(ctx, fmt.Sprint("own", i), i, 0)
		}
		first := p.Eval(ctx, count, []string{"own-runs"}, "own-found")
		foreign := p.Eval(ctx, count, []string{"own-runs"}, "foreign")
		declared := p.Set(ctx, "foreign", "x", 0)
		second := p.Eval(ctx, count, []string{"own-runs"}, "own-found")
		runs := p.Get(ctx, "own-runs")
		_, _ = p.Exec(ctx) // each command has its own error
		wantError(t, foreign.Err(), "NOPERM")
		wantError(t, declared.Err(), "NOPERM")
		if got := fmt.Sprintf("%v %v %v", first.Val(), second.Val(), runs.Val()); got != "1 2 2" {
			t.Errorf("the other commands answer %s", got)
		}
		if _, err := w.Store.Client().Get(ctx, "foreign"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("the foreign key: %v", err)
		}
	})
}
