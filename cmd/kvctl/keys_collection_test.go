package main

import (
	"encoding/json"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestCollectionsOnTheCommandLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		version := regexp.MustCompile(`"version":"[\d.]+",?`)
		for _, step := range [][2]string{
			{"run HSET h name Ann", "1\n"},
			{"run HGETALL h", "name\tAnn\n"},
			{"run -o json HGETALL h", `{"name":"Ann"}` + "\n"},
			{"run HMGET h name age", "Ann\n(nil)\n"},
			{"run ZADD z -1.5 a inf b\tc", "2\n"},
			{"run ZRANGE z 0 -1 WITHSCORES", "a\t-1.5\n\"b\\tc\"\tinf\n"},
			{"run XADD x 1-1 f \xff", "1-1\n"},
			{"run -- RPUSH l --db", "1\n"},
			{"run --db 1 LLEN l", "0\n"},
			{"set s text", ""},

			{"get h", "(hash, 1 element)\nname\tAnn\n"},
			{"get z", "(zset, 2 elements)\na\t-1.5\n\"b\\tc\"\tinf\n"},
			{"get x", "(stream, 1 element)\n1-1\tf\t\"\\xff\"\n"},
			{"get l -o json", `{"key":"l","found":true,"type":"list","length":1,"elements":[{"value":"--db"}]}` + "\n"},
			{"mget h s none", "h      (hash)\ns      text\nnone   (absent)\n"},
			{"scan", "h\nl\ns\nx\nz\n"},
			{"scan -o types --end t", "hash\th\nlist\tl\nstring\ts\n"},
			{"scan -o json h", `{"key":"h","found":true,"type":"hash",}` + "\n"},
			{"del h", ""},
			{"del --prefix z", "1\n"},
			{"count", "3\n"},
		} {
			got := version.ReplaceAllString(o.run(strings.Split(step[0], " ")...), "")
			if got != step[1] {
				t.Errorf("kvctl %s: got %q, want %q", step[0], got, step[1])
			}
		}
		o.refused("--db comes after the name", "run", "RPUSH", "l", "a", "--db", "1")
		o.refused("--timeout comes after the name", "run", "RPUSH", "l", "a", "--timeout=1s")
		o.refused("NAME is missing", "run")
		o.refused("only the Redis port runs it", "run", "SUBSCRIBE", "news")
		o.refused(`the key "l" holds a list, not a hash`, "run", "HGET", "l", "f")

		o.try(t.Context(), "\x1b[2J\x00", "run", "--stdin", "LSET", "l", "0")
		var screen strings.Builder
		for _, args := range [][]string{{"get", "l"}, {"scan", "l"}} {
			run(t.Context(), args, o.getenv, o.dial, nil, session.Terminal{Device: &screen}, io.Discard)
		}
		if want := "(list, 1 element)\n\"\\x1b[2J\\x00\"\nl\t(list)\n"; screen.String() != want {
			t.Errorf("a terminal gets %q, want %q", &screen, want)
		}
	})
}

// onWrite calls a function before each write.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestGetPrintsAllPagesAndFailsIfTheyHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = api.MaxElements + 1
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		push := []string{"run", "RPUSH", "l"}
		for i := range count {
			push = append(push, strconv.Itoa(i))
		}
		o.run(push...)

		var list struct{ Elements []api.Element }
		must(t, "decode", json.Unmarshal([]byte(o.run("get", "l", "-o", "json")), &list))
		if len(list.Elements) != count || string(list.Elements[count-1].Value) != push[len(push)-1] {
			t.Errorf("got %d elements, want %d", len(list.Elements), count)
		}

		var warning strings.Builder
		code := run(t.Context(), []string{"get", "l"}, o.getenv, o.dial, nil, onWrite(func() { o.run("run", "LPOP", "l") }), &warning)
		if code == 0 || !strings.Contains(warning.String(), "changed during the read") {
			t.Errorf("exit code %d: %q", code, &warning)
		}
	})
}
