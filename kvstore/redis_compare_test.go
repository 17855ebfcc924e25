package kvstore_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// Random scripts get the same replies from three nodes as from Redis, and leave the same data. The
// client uses one node, which forwards most commands. It has both servers to itself, so it also sends the
// commands about all keys and about the connection, which [TestCombinationsAgainstRedis] cannot.
func TestAgainstRedis(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	theirs := startRedis(t)
	newComparison(t, startThree(t, onLoopback(t))[0].redisAddr, theirs).run(*fuzzRounds / 6)
}

func TestAgainstRedisBriefly(t *testing.T) {
	t.Parallel()
	theirs := startRedis(t)
	w := start(t, onLoopback(t))
	w.forbidPanics()
	newComparison(t, w.redisAddr, theirs).run(*fuzzRounds / 75)
}

// startRedis starts redis-server and returns its address, or skips the test.
func startRedis(t *testing.T) string {
	t.Helper()
	addr := freeport.Addr(t)
	host, port, _ := net.SplitHostPort(addr)
	runServer(t, addr, "redis-server", "--bind", host, "--port", port, "--save", "")
	if info := dialWire(t, addr).do(steps("INFO server"))[0].text; !strings.Contains(info, "redis_version:7.0.") || runtime.GOARCH != "amd64" {
		t.Skip("the store answers like Redis 7.0 on amd64; other builds differ in error texts, floats and patterns")
	}
	return addr
}

// value is a reply. raw has all its bytes, and text those of a word, a number or a string.
type value struct {
	raw, text string
	items     []value
}

// plain returns a form that is the same in both versions of the protocol.
func (v value) plain() string { return strings.ReplaceAll(v.raw, "_\r\n", "$-1\r\n") }

func (v value) isError() bool { return v.raw[0] == '-' }

func (v value) isNil() bool { return v.raw == "*-1\r\n" || v.plain() == "$-1\r\n" }

func (v value) texts() (texts []string) {
	for _, item := range v.items {
		texts = append(texts, item.text)
	}
	return texts
}

// wire is a connection that does not interpret commands or replies.
type wire struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func newWire(t *testing.T, conn net.Conn) *wire { return &wire{t, conn, bufio.NewReader(conn)} }

// dialWire connects to a port on loopback.
func dialWire(t *testing.T, addr string) *wire {
	return newWire(t, connect(t, tcp.Network{}.DialContext, addr))
}

// wire connects to the Redis port of the node.
func (w *world) wire() *wire { return newWire(w.t, connect(w.t, w.dial, w.redisAddr)) }

// do sends commands as a pipeline, and returns their replies.
func (w *wire) do(script []step) (replies []value) {
	var out []byte
	for _, s := range script {
		out = fmt.Appendf(out, "*%d\r\n", len(s.args))
		for _, arg := range s.args {
			out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	must(w.t, w.conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err := w.conn.Write(out)
	must(w.t, err)
	for range script {
		replies = append(replies, w.read())
	}
	return replies
}

func (w *wire) read() value {
	line, err := w.in.ReadString('\n')
	must(w.t, err)
	v := value{raw: line, text: line[1 : len(line)-2]}
	n, _ := strconv.Atoi(v.text)
	switch kind := line[0]; {
	case (kind == '$' || kind == '=') && n >= 0:
		body := make([]byte, n+2)
		_, err := io.ReadFull(w.in, body)
		must(w.t, err)
		v.raw, v.text = line+string(body), string(body[:n])
	case kind == '*' || kind == '~' || kind == '%':
		if kind == '%' {
			n *= 2
		}
		raw := []string{line}
		for i := range n {
			v.items = append(v.items, w.read())
			raw = append(raw, v.items[i].raw)
		}
		v.raw = strings.Join(raw, "")
	}
	return v
}

// server has two connections to a server.
type server [2]*wire

func (s server) play(script []step, pipelined bool) (replies []value) {
	for len(script) > 0 {
		n := 1
		for pipelined && n < len(script) && script[n].conn == script[0].conn {
			n++
		}
		replies, script = append(replies, s[script[0].conn].do(script[:n])...), script[n:]
	}
	return replies
}

// comparison sends the same scripts to the store and to Redis.
type comparison struct {
	t            *testing.T
	ours, theirs server
	// dump reads all keys, and state has the last replies of the store to it.
	dump  []step
	state []value
	// excused counts how often each of the differences was seen.
	excused []int
	// These count equal replies, executed transactions, slow scripts and unintended differences.
	replies, executed, timeouts, failures int
}

func newComparison(t *testing.T, ours, theirs string) *comparison {
	c := &comparison{t: t, excused: make([]int, len(differences))}
	for i := range c.ours {
		c.ours[i], c.theirs[i] = dialWire(t, ours), dialWire(t, theirs)
	}
	for _, db := range databases {
		c.dump = append(c.dump, steps("2:SELECT "+db)...)
		for _, key := range allKeys() {
			c.dump = append(c.dump, steps("2:GET "+key+";2:PEXPIRETIME "+key)...)
		}
	}
	return c
}

func (c *comparison) run(rounds int) {
	t := c.t
	t.Logf("to repeat: -seed %d -rounds %d", *fuzzSeed, *fuzzRounds)
	c.align()
	for i, d := range differences {
		if c.compare(steps(d.example), false); c.excused[i] == 0 && c.timeouts == 0 {
			t.Errorf("%q does not show the difference: %s", d.example, d.doc)
		}
	}
	for _, script := range rareScripts {
		c.compare(steps(script), true)
	}
	a := &author{Rand: rand.New(rand.NewPCG(*fuzzSeed, 0))}
	for round := 0; round < rounds && c.failures < 10; round++ {
		hello, pipelined := steps("HELLO "+strconv.Itoa(2+a.IntN(2))+";SELECT "+a.pick(databases)), a.IntN(2) == 0
		if a.IntN(2) == 0 {
			c.compare(append(hello, a.plain()...), pipelined)
		} else if before, script := a.transaction(); c.compare(append(hello, before...), pipelined) {
			c.compare(script, pipelined, before...)
		}
	}
	for _, db := range databases {
		c.compare(steps("SELECT "+db+";EXISTS "+strings.Join(allKeys(), " ")+";DBSIZE;KEYS *"), true)
	}
	c.compare(steps("QUIT"), true)
	t.Logf("%d replies were equal, %d transactions were executed; intended differences: %v", c.replies, c.executed, c.excused)
	if c.replies < 3*rounds || c.executed < rounds/20 || c.timeouts > 1+rounds/50 {
		t.Errorf("too little was compared; %d scripts have timed out", c.timeouts)
	}
}

// compare plays a script on both servers, and compares the replies and then the data. It returns
// false if it had to align the servers. before is what the script depends on.
func (c *comparison) compare(script []step, pipelined bool, before ...step) bool {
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
			if effect == undone && !slices.EqualFunc(previous, c.state, func(a, b value) bool { return a.raw == b.raw }) {
				c.t.Errorf("a transaction that failed has changed the data:%s", describe(script))
			}
			if effect != sameData {
				c.align()
				return false
			}
		}
		if all[i].name() == "exec" && len(ours[i].items) > 0 {
			c.executed++
		}
	}
	return true
}

// exchangesOf returns what to compare for each step. That is its reply, or the replies of the commands
// that it has run as a transaction or a script.
func exchangesOf(script []step, ours, theirs []value) (all [][]exchange) {
	var queue []step
	for i, s := range script {
		x := exchange{step: s, ours: ours[i], theirs: theirs[i], queued: theirs[i].text == "QUEUED"}
		switch {
		case x.queued:
			queue = append(queue, s)
		case x.is("exec"):
			x.calls = queue
		}
		all = append(all, x.parts())
	}
	return all
}

// parts returns an exchange for each of the calls, or else x itself.
func (x exchange) parts() (parts []exchange) {
	if len(x.calls) == 0 || len(x.ours.items) != len(x.calls) || len(x.theirs.items) != len(x.calls) {
		return []exchange{x}
	}
	for i, call := range x.calls {
		part := exchange{step: call, ours: x.ours.items[i], theirs: x.theirs.items[i], queued: x.is("exec")}
		parts = append(parts, part.parts()...)
	}
	return parts
}

// timedOut reports whether the store was too slow, which happens on a busy machine.
func timedOut(v value) bool {
	return strings.HasPrefix(v.raw, "-CLUSTERDOWN") || strings.HasPrefix(v.raw, "-UNKNOWN") && !strings.Contains(v.raw, "internal error")
}

// judge fails the test unless the replies differ in an intended way.
func (c *comparison) judge(x exchange, pipelined bool) effect {
	if i := excuseFor(x); i >= 0 {
		c.excused[i]++
		return differences[i].effect
	}
	c.failures++
	c.t.Errorf("%.60q:\n store %.400q\n Redis %.400q\n pipelined: %t, in:%s", x.args, x.ours.raw, x.theirs.raw, pipelined, describe(x.script))
	return otherData
}

func describe(script []step) string {
	var b strings.Builder
	for _, s := range script {
		fmt.Fprintf(&b, "\n  %d: %.60q", 1+s.conn, s.args)
	}
	return b.String()
}

// equivalent reports whether two replies have the same bytes, apart from chance and the time of day.
func equivalent(x exchange) bool {
	ours, theirs := x.ours, x.theirs
	if ours.raw == theirs.raw || ours.raw[0] != theirs.raw[0] || ours.raw[0] == '-' {
		return ours.raw == theirs.raw
	}
	sameSet := func(a, b value) bool {
		return slices.Equal(slices.Sorted(slices.Values(a.texts())), slices.Sorted(slices.Values(b.texts())))
	}
	switch {
	case x.is("keys"):
		return sameSet(ours, theirs)
	case x.is("scan"):
		return ours.items[0].raw == theirs.items[0].raw && sameSet(ours.items[1], theirs.items[1])
	case x.is("randomkey"):
		return slices.Contains(allKeys(), ours.text) && slices.Contains(allKeys(), theirs.text)
	case x.is("ttl", "pttl", "expiretime", "pexpiretime"):
		perSecond := int64(1)
		if x.is("pttl", "pexpiretime") {
			perSecond = 1000
		}
		a, _ := strconv.ParseInt(ours.text, 10, 64)
		b, _ := strconv.ParseInt(theirs.text, 10, 64)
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
		s[0].conn.Close()
		s[0] = dialWire(c.t, s[0].conn.RemoteAddr().String())
	}
	var reset []step
	for _, db := range databases {
		reset = append(reset, steps("2:SELECT "+db+";2:DEL ")...) // only Redis can have the empty key
	}
	for range 10 {
		ours := c.ours.play(slices.Concat(reset, c.dump), true)
		theirs := c.theirs.play(slices.Concat(reset, c.dump), true)[len(reset):]
		c.state, reset = ours[len(reset):], nil
		var selected step
		for i, s := range c.dump {
			if s.name() == "select" {
				selected = s
			} else if !sameState(exchange{step: s, ours: c.state[i], theirs: theirs[i]}) {
				key := s.args[slices.IndexFunc(s.args, func(arg string) bool { return strings.HasPrefix(arg, "{") })]
				reset = append(append(reset, selected), steps("2:DEL "+key)...)
			}
		}
		if reset == nil {
			return
		}
	}
	c.t.Fatal("the store and Redis differ after their keys were deleted")
}

// withoutForms are the commands that other tests check: redis_lua_test.go compares those for Lua. A
// command that Redis 7.0 lacks belongs here too.
var withoutForms = []string{"quit", "eval", "eval_ro", "evalsha", "evalsha_ro", "script", "slowlog"}

// The comparison with Redis uses every command of the store.
func TestAgainstRedisCoversAllCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		used := map[string]bool{}
		for _, name := range withoutForms {
			used[name] = true
		}
		for _, s := range steps(strings.ReplaceAll(strings.Join(channelScripts, ";"), "|", ";")) {
			used[s.name()] = true
		}
		for _, s := range steps(strings.Join(slices.Concat(formsOnKeys, otherRedisForms, formsOfFamilies()), ";")) {
			used[s.name()] = true
		}
		for _, info := range start(t).wire().do(steps("COMMAND"))[0].items {
			if name := info.items[0].text; !used[name] {
				t.Errorf("no form has the command %s: add one to its family, or add the name to withoutForms if Redis 7.0 lacks it", name)
			}
		}
	})
}
