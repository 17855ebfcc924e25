package conformance_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// Random scripts get the same replies from three nodes as from Redis, and leave the same data. The
// client uses one node, which forwards most commands. It has both servers to itself, so it also sends the
// commands about all keys and about the connection, which [TestCombinationsAgainstRedis] cannot.
func TestAgainstRedis(t *testing.T) {
	need.Time(t)
	t.Parallel()
	theirs := startRedis(t)
	newComparison(t, testworld.StartThree(t, testworld.OnLoopback(t))[0].RedisAddr, theirs).run(*fuzzRounds / 6)
}

func TestAgainstRedisBriefly(t *testing.T) {
	t.Parallel()
	theirs := startRedis(t)
	w := testworld.Start(t, testworld.OnLoopback(t))
	w.ForbidPanics()
	newComparison(t, w.RedisAddr, theirs).run(*fuzzRounds / 75)
}

// startRedis starts redis-server and returns its address, or skips the test.
func startRedis(t *testing.T) string {
	t.Helper()
	addr := realserver.StartRedis(t).Addr
	if info := rawredis.Dial(t, addr).Do(rawredis.Steps("INFO server"))[0].Text; !strings.Contains(info, "redis_version:7.0.") || runtime.GOARCH != "amd64" {
		need.Missing(t, "the store answers like Redis 7.0 on amd64; other builds differ in error texts, floats and patterns")
	}
	return addr
}

// server has two connections to a server.
type server [2]*rawredis.Conn

func (s server) play(script []rawredis.Step, pipelined bool) (replies []rawredis.Value) {
	for len(script) > 0 {
		n := 1
		for pipelined && n < len(script) && script[n].Conn == script[0].Conn {
			n++
		}
		replies, script = append(replies, s[script[0].Conn].Do(script[:n])...), script[n:]
	}
	return replies
}

// comparison sends the same scripts to the store and to Redis.
type comparison struct {
	t            *testing.T
	ours, theirs server
	// dump reads all keys, and state has the last replies of the store to it.
	dump  []rawredis.Step
	state []rawredis.Value
	// excused counts how often each of the differences was seen.
	excused []int
	// These count equal replies, executed transactions, slow scripts and unintended differences.
	replies, executed, timeouts, failures int
}

func newComparison(t *testing.T, ours, theirs string) *comparison {
	c := &comparison{t: t, excused: make([]int, len(differences))}
	for i := range c.ours {
		c.ours[i], c.theirs[i] = rawredis.Dial(t, ours), rawredis.Dial(t, theirs)
	}
	for _, db := range databases {
		c.dump = append(c.dump, rawredis.Steps("2:SELECT "+db)...)
		for _, key := range allKeys() {
			c.dump = append(c.dump, rawredis.Steps("2:GET "+key+";2:PEXPIRETIME "+key)...)
		}
	}
	return c
}

func (c *comparison) run(rounds int) {
	t := c.t
	t.Logf("to repeat: -seed %d -rounds %d", *fuzzSeed, *fuzzRounds)
	c.align()
	for i, d := range differences {
		if c.compare(rawredis.Steps(d.example), false); c.excused[i] == 0 && c.timeouts == 0 {
			t.Errorf("%q does not show the difference: %s", d.example, d.doc)
		}
	}
	for _, script := range rareScripts {
		c.compare(rawredis.Steps(script), true)
	}
	a := &author{Rand: rand.New(rand.NewPCG(*fuzzSeed, 0))}
	for round := 0; round < rounds && c.failures < 10; round++ {
		hello, pipelined := rawredis.Steps("HELLO "+strconv.Itoa(2+a.IntN(2))+";SELECT "+a.pick(databases)), a.IntN(2) == 0
		if a.IntN(2) == 0 {
			c.compare(append(hello, a.plain()...), pipelined)
		} else if before, script := a.transaction(); c.compare(append(hello, before...), pipelined) {
			c.compare(script, pipelined, before...)
		}
	}
	for _, db := range databases {
		c.compare(rawredis.Steps("SELECT "+db+";EXISTS "+strings.Join(allKeys(), " ")+";DBSIZE;KEYS *"), true)
	}
	c.compare(rawredis.Steps("QUIT"), true)
	t.Logf("%d replies were equal, %d transactions were executed; intended differences: %v", c.replies, c.executed, c.excused)
	if c.replies < 3*rounds || c.executed < rounds/20 || c.timeouts > 1+rounds/50 {
		t.Errorf("too little was compared; %d scripts have timed out", c.timeouts)
	}
}

// compare plays a script on both servers, and compares the replies and then the data. It returns
// false if it had to align the servers. before is what the script depends on.
func (c *comparison) compare(script []rawredis.Step, pipelined bool, before ...rawredis.Step) bool {
	all := slices.Concat(script, c.dump)
	ours := append(c.ours.play(script, pipelined), c.ours.play(c.dump, true)...)
	theirs := append(c.theirs.play(script, pipelined), c.theirs.play(c.dump, true)...)
	previous := c.state
	c.state = ours[len(script):]
	if slices.ContainsFunc(ours, timedOut) {
		c.timeouts++
		c.align()
		return false
	}
	for i, x := range exchangesOf(all, ours, theirs) {
		for _, part := range x {
			part.script = slices.Concat(before, script)
			if equivalent(part) {
				if i < len(script) {
					c.replies++
				}
				continue
			}
			effect := c.judge(part, pipelined)
			if effect == undone && !slices.EqualFunc(previous, c.state, func(a, b rawredis.Value) bool { return a.Raw == b.Raw }) {
				c.t.Errorf("a transaction that failed has changed the data:%s", describe(script))
			}
			if effect != sameData {
				c.align()
				return false
			}
		}
		if all[i].Name() == "exec" && len(ours[i].Items) > 0 {
			c.executed++
		}
	}
	return true
}

// exchangesOf returns what to compare for each step. That is its reply, or the replies of the commands
// that it has run as a transaction or a script.
func exchangesOf(script []rawredis.Step, ours, theirs []rawredis.Value) (all [][]exchange) {
	var queue []rawredis.Step
	for i, s := range script {
		x := exchange{Step: s, ours: ours[i], theirs: theirs[i], queued: theirs[i].Text == "QUEUED"}
		switch {
		case x.queued:
			queue = append(queue, s)
		case x.is("exec"):
			x.Calls = queue
		}
		all = append(all, x.parts())
	}
	return all
}

// parts returns an exchange for each of the calls, or else x itself.
func (x exchange) parts() (parts []exchange) {
	if len(x.Calls) == 0 || len(x.ours.Items) != len(x.Calls) || len(x.theirs.Items) != len(x.Calls) {
		return []exchange{x}
	}
	for i, call := range x.Calls {
		part := exchange{Step: call, ours: x.ours.Items[i], theirs: x.theirs.Items[i], queued: x.is("exec")}
		parts = append(parts, part.parts()...)
	}
	return parts
}

// timedOut reports whether the store was too slow, which happens on a busy machine.
func timedOut(v rawredis.Value) bool {
	return strings.HasPrefix(v.Raw, "-CLUSTERDOWN") || strings.HasPrefix(v.Raw, "-UNKNOWN") && !strings.Contains(v.Raw, "internal error")
}

// judge fails the test unless the replies differ in an intended way.
func (c *comparison) judge(x exchange, pipelined bool) effect {
	if i := excuseFor(x); i >= 0 {
		c.excused[i]++
		return differences[i].effect
	}
	c.failures++
	c.t.Errorf("%.60q:\n store %.400q\n Redis %.400q\n pipelined: %t, in:%s", x.Args, x.ours.Raw, x.theirs.Raw, pipelined, describe(x.script))
	return otherData
}

func describe(script []rawredis.Step) string {
	var b strings.Builder
	for _, s := range script {
		fmt.Fprintf(&b, "\n  %d: %.60q", 1+s.Conn, s.Args)
	}
	return b.String()
}

// equivalent reports whether two replies have the same bytes, apart from chance and the time of day.
func equivalent(x exchange) bool {
	ours, theirs := x.ours, x.theirs
	if ours.Raw == theirs.Raw || ours.Raw[0] != theirs.Raw[0] || ours.Raw[0] == '-' {
		return ours.Raw == theirs.Raw
	}
	sameSet := func(a, b rawredis.Value) bool {
		return slices.Equal(slices.Sorted(slices.Values(a.Texts())), slices.Sorted(slices.Values(b.Texts())))
	}
	switch {
	case x.is("keys"):
		return sameSet(ours, theirs)
	case x.is("scan"):
		return ours.Items[0].Raw == theirs.Items[0].Raw && sameSet(ours.Items[1], theirs.Items[1])
	case x.is("randomkey"):
		return slices.Contains(allKeys(), ours.Text) && slices.Contains(allKeys(), theirs.Text)
	case x.is("ttl", "pttl", "expiretime", "pexpiretime"):
		perSecond := int64(1)
		if x.is("pttl", "pexpiretime") {
			perSecond = 1000
		}
		a, _ := strconv.ParseInt(ours.Text, 10, 64)
		b, _ := strconv.ParseInt(theirs.Text, 10, 64)
		return min(a, b) > 0 && b < fixedDates*perSecond && max(a-b, b-a) < 120*perSecond
	}
	return equivalentElements(x)
}

// sameState reports whether two replies to a read show the same data.
func sameState(x exchange) bool {
	return equivalent(x) || slices.ContainsFunc(differences, func(d difference) bool { return d.effect == sameData && d.excuses(x) })
}

// align replaces the first connections, and deletes the keys that differ.
func (c *comparison) align() {
	for _, s := range []*server{&c.ours, &c.theirs} {
		s[0].Socket.Close()
		s[0] = rawredis.Dial(c.t, s[0].Socket.RemoteAddr().String())
	}
	var reset []rawredis.Step
	for _, db := range databases {
		reset = append(reset, rawredis.Steps("2:SELECT "+db+";2:DEL ")...) // only Redis can have the empty key
	}
	for range 10 {
		ours := c.ours.play(slices.Concat(reset, c.dump), true)
		theirs := c.theirs.play(slices.Concat(reset, c.dump), true)[len(reset):]
		c.state, reset = ours[len(reset):], nil
		var selected rawredis.Step
		for i, s := range c.dump {
			if s.Name() == "select" {
				selected = s
			} else if !sameState(exchange{Step: s, ours: c.state[i], theirs: theirs[i]}) {
				key := s.Args[slices.IndexFunc(s.Args, func(arg string) bool { return strings.HasPrefix(arg, "{") })]
				reset = append(append(reset, selected), rawredis.Steps("2:DEL "+key)...)
			}
		}
		if reset == nil {
			return
		}
	}
	c.t.Fatal("the store and Redis differ after their keys were deleted")
}

// withoutForms are the commands that other tests check: lua_test.go compares those for Lua, and
// additions_test.go checks MEMORY, ROLE, MODULE and LATENCY. WAIT depends on the replicas, so the Redis port has its tests. A
// command that Redis 7.0 lacks belongs here too.
var withoutForms = []string{"quit", "eval", "eval_ro", "evalsha", "evalsha_ro", "script", "slowlog", "memory", "wait", "role", "module", "latency"}

// The comparison with Redis uses every command of the store.
func TestAgainstRedisCoversAllCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		used := map[string]bool{}
		for _, name := range withoutForms {
			used[name] = true
		}
		for _, s := range rawredis.Steps(strings.ReplaceAll(strings.Join(channelScripts, ";"), "|", ";")) {
			used[s.Name()] = true
		}
		for _, s := range rawredis.Steps(strings.Join(slices.Concat(formsOnKeys, otherRedisForms, formsOfFamilies()), ";")) {
			used[s.Name()] = true
		}
		for _, info := range testworld.Start(t).RawRedis().Do(rawredis.Steps("COMMAND"))[0].Items {
			if name := info.Items[0].Text; !used[name] {
				t.Errorf("no form has the command %s: add one to its family, or add the name to withoutForms if Redis 7.0 lacks it", name)
			}
		}
	})
}
