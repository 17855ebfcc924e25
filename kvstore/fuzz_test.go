package kvstore_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	fuzzSeed   = flag.Uint64("seed", 1, "seed of the random requests")
	fuzzRounds = flag.Int("rounds", 3000, "number of random requests in each test")
)

// vocabulary has the words for each placeholder of a form. Keys and values are option words.
// Times have passed or are far away, so that no key expires during a test.
var vocabulary = map[string][]string{
	"key":    {"GET", "NX", "EX"},
	"value":  {"GET", "nx", "XX", "EX", "KEEPTTL", "GT", "REPLACE", "", "7", "-1", "1_0", "$-1\r\n"},
	"option": {"NX", "GET", "nx", "get", "XX", "KEEPTTL", "PERSIST"},
	"when":   {"NX", "XX", "GT", "LT", "GET"},
	"unit":   {"EX", "PX", "EXAT", "PXAT"},
	"time":   {"0", "-1", "-0", "00", "+0", "90000000", "90000000", "NX", ""},
	"number": {"0", "1", "-1", "9", "-9", "01", "9223372036854775807", "-9223372036854775808", "18446744073709551615", "GET"},
	"word": strings.Fields(`MATCH COUNT TYPE DB BIT BYTE REPLACE SYNC AUTH SETNAME GETNAME INFO DOCS KEYSLOT SLOTS SHARDS NODES
		* [ \ {} {a}b nan inf 1e308 true false 1h 1.1 "1.1" partition-0 node-1 admin`),
	"op": {"get", "set", "delete", "increment", "append", "expire", "check"},
	"if": {"", "", "absent", "present", "version"},
}

// keyForms are commands on one slot, which a transaction can have. otherForms are the other writes.
var (
	keyForms = []string{
		"SET key value", "SET key value option", "SET key value option option", "SET key value unit time",
		"SET key value option unit time option", "SETEX key time value", "PSETEX key time value", "SETNX key value",
		"GETSET key value", "GETDEL key", "GETEX key unit time", "GETEX key option", "APPEND key value", "INCRBY key number",
		"DECRBY key number", "EXPIRE key time", "EXPIRE key time when", "PEXPIRE key time when when", "EXPIREAT key time when",
		"PEXPIREAT key time when", "PERSIST key", "MSET key value other value", "MSETNX key value other value", "DEL key other",
	}
	otherForms = []string{"SETRANGE key number value", "SETBIT key number number", "RENAME key other", "RENAMENX key other", "COPY key other value"}
)

type generator struct{ *rand.Rand }

func newGenerator(t *testing.T) generator {
	t.Logf("to repeat: -seed %d -rounds %d", *fuzzSeed, *fuzzRounds)
	return generator{rand.New(rand.NewPCG(*fuzzSeed, 0))}
}

func (g generator) pick(from ...string) string { return from[g.IntN(len(from))] }

func (g generator) word(kind string) string { return g.pick(vocabulary[kind]...) }

func (g generator) anyWord() string { return g.word(g.pick(slices.Sorted(maps.Keys(vocabulary))...)) }

// fill returns a command of the form. Its other key is in the same slot.
func (g generator) fill(form, key string) (args []any) {
	for word := range strings.FieldsSeq(form) {
		switch {
		case word == "key":
			word = key
		case word == "other":
			word = g.pick(key, "{"+key+"}")
		case vocabulary[word] != nil:
			word = g.word(word)
		}
		args = append(args, word)
	}
	return args
}

// script returns one command or one transaction on the key.
func (g generator) script(key string) [][]any {
	if g.IntN(3) > 0 {
		return [][]any{g.fill(g.pick(slices.Concat(keyForms, otherForms)...), key)}
	}
	script := [][]any{{"MULTI"}}
	for range 1 + g.IntN(3) {
		script = append(script, g.fill(g.pick(keyForms...), key))
	}
	return append(script, []any{"EXEC"})
}

// play sends the commands as a pipeline, and returns the last one with its answer.
func play(t *testing.T, c *redis.Client, script [][]any) (last *redis.Cmd) {
	t.Helper()
	p := c.Pipeline()
	for _, args := range script {
		last = p.Do(t.Context(), args...)
	}
	all, _ := p.Exec(t.Context())
	for _, cmd := range all {
		if err := cmd.Err(); err != nil && (!errors.As(err, new(redis.Error)) || strings.Contains(err.Error(), "internal error")) {
			t.Fatalf("%q: %v", script, err)
		}
	}
	return last
}

func TestRandomRedisCommands(t *testing.T) {
	need.Time(t)
	t.Parallel()
	w, g := testworld.Start(t, testworld.OnLoopback(t)), newGenerator(t)
	w.ForbidPanics()
	clients := []*redis.Client{w.Redis(2), w.Redis(3)}
	table, err := clients[0].Command(t.Context()).Result()
	must(t, err)
	// These end the connection, have several answers, or may wait without a limit.
	unpaired := regexp.MustCompile(`^quit$|subscribe$|^b[lrz]|^wait$`)
	maps.DeleteFunc(table, func(name string, _ *redis.CommandInfo) bool { return unpaired.MatchString(name) })
	names := slices.Sorted(maps.Keys(table))
	for round := range *fuzzRounds {
		script := g.script(g.word("key"))
		for range 4 {
			info := table[g.pick(names...)]
			args, count := []any{info.Name}, int(info.Arity)
			if count < 0 {
				count = g.IntN(4) - count
			}
			for len(args) < count {
				args = append(args, g.pick(g.anyWord(), g.word("number")))
			}
			if info.FirstKeyPos == 1 && g.IntN(4) > 0 {
				args[1] = g.word("key")
			}
			script = slices.Insert(script, g.IntN(len(script)+1), args)
		}
		mark := fmt.Sprint("round ", round)
		if got := play(t, clients[round%2], append(script, []any{"EXEC"}, []any{"ECHO", mark})).Val(); got != mark {
			t.Fatalf("%q: the answers do not match the commands: the last one is %v", script, got)
		}
	}
}

// httpForms are requests with their bodies. Placeholders are in angle brackets.
var httpForms = [][2]string{
	{"GET /v1/kv/<key>"}, {"HEAD /v1/kv/<key>"}, {"DELETE /v1/kv/<key>"}, {"PUT /v1/kv/<key>", "<value>"},
	{"PUT /v1/kv/<key>?ttl=<number>s", "<number>"}, {"POST /v1/kv/<key>?op=<op>", "<value>"},
	{"POST /v1/kv/<key>?op=increment&delta=<number>"}, {"POST /v1/kv/<key>?op=<op>&ttl=<time>ms"},
	{"POST /v1/batch", `{"commands":[{"op":"<op>","key":"{a}<key>","if":"<if>"},{"op":"<op>","key":"{a}<key>","value":"<value>"}]}`},
	{"POST /v1/batch", `{"id":{"client":"<value>","seq":<number>},"commands":[{"op":"set","key":"<key>","value":"\ud83d\ude00","ttl_ms":<number>,"report":true}]}`},
	{"POST /v1/mget", `{"keys":["<key>","<value>"]}`}, {"POST /v1/mget", `{"keys_base64":["<unit>",null]}`},
	{"GET /v1/scan?prefix=<value>&limit=<number>&stream=true"}, {"GET /v1/scan?partition=<number>&values=false"}, {"GET /v1/scan?cursor=<value>"},
	{"GET /v1/watch?prefix=<word>"}, {"GET /v1/watch?cursor=<value>"},
	{"POST /v1/locks/<key>?ttl=<number>s"}, {"GET /v1/locks/<key>"}, {"PUT /v1/locks/<key>?token=<number>"}, {"DELETE /v1/locks/<key>?token=<number>"},
	{"POST /v1/locks/<key>?wait=1ms&ticket=<number>-<number>"}, {"POST /v1/locks/<key>?ticket=new"}, {"DELETE /v1/locks/<key>?ticket=<value>"},
	{"PUT /v1/users/<key>", `{"role":"admin","prefixes":["<value>"]}`}, {"POST /v1/users/<key>/token"}, {"DELETE /v1/users/<key>"},
	{"PUT " + kvwire.PathThrottle, `{"copies":<number>}`}, {"GET " + kvwire.PathPartitionStates}, {"POST /v1/partitions/<word>/verify"},
	{"GET /partitions/key?key=<value>&version=<number>"}, {"POST /moves/plan", `{"drain":["<word>"],"replication_factor":<number>}`},
	{"POST " + engine.Path + "changes", `{"after":[{"partition":0},{"partition":<number>,"at":{"epoch":<number>,"lsn":<number>}}]}`},
}

// expand replaces the placeholders of a form, sometimes with words of another kind.
func (g generator) expand(form string, escape func(string) string) string {
	before, rest, ok := strings.Cut(form, "<")
	if !ok {
		return form
	}
	kind, rest, _ := strings.Cut(rest, ">")
	word := g.word(kind)
	if g.IntN(8) == 0 {
		word = g.anyWord()
	}
	return before + escape(word) + g.expand(rest, escape)
}

func TestRandomHTTPRequests(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		w, g := testworld.Start(t), newGenerator(t)
		w.ForbidPanics()
		succeeded := 0
		for range *fuzzRounds {
			form := httpForms[g.IntN(len(httpForms))]
			request, body := g.expand(form[0], url.QueryEscape), g.expand(form[1], strings.TrimSpace)
			if body != "" && g.IntN(5) == 0 {
				body = body[:g.IntN(len(body))] + g.anyWord() + body[g.IntN(len(body)):]
			}
			var header []string
			switch g.IntN(6) {
			case 0:
				header = []string{g.pick("If-Match", "If-None-Match", "Last-Event-ID", kvwire.HeaderNoForward), g.word("word")}
			case 1: // the same ID is soon used for another request
				header = []string{kvwire.HeaderClient, g.word("key"), kvwire.HeaderSeq, g.word("number")}
			}
			status, text := w.Send(anonymous, request, strings.NewReader(body), header...)
			if status < http.StatusBadRequest {
				succeeded++
			}
			explained := status < http.StatusBadRequest || text == "" || json.Valid([]byte(text)) || strings.Contains(request, engine.Path)
			if status == 0 || status == http.StatusInternalServerError || strings.Contains(text, "internal error") || !explained {
				t.Fatalf("%s %q %q: %d %s", request, header, body, status, text)
			}
		}
		if succeeded < *fuzzRounds/5 {
			t.Errorf("only %d requests have succeeded", succeeded)
		}
	})
}
