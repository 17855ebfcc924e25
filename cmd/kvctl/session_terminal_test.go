package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestTerminalGetsNoControlCharacters(t *testing.T) {
	const value = "ä\x1b[2J\r\x7f\u009b\x9b\u202e\t\n."
	addr := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(kvwire.HeaderVersion, "1.1")
		io.WriteString(w, value)
	})
	args := []string{"get", "k", "--endpoints", addr}
	var screen strings.Builder
	run(t.Context(), args, noEnv, loopback.DialContext, nil, session.Terminal{Device: &screen}, io.Discard)
	if want := `ä\x1b[2J\r\u007f\u009b\x9b\u202e` + "\t\n.\n"; screen.String() != want {
		t.Errorf("a terminal gets %q, want %q", &screen, want)
	}
	if got := kvctlRun(t, "", args...); got.stdout != value {
		t.Errorf("a pipe gets %q", got.stdout)
	}
}

func TestTerminalShowsInvisibleCharactersInNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "a\u034f\u2800\u3164\u115f\u1160\uffa0\ufe0f\U000e0100"
		const escaped = `"a\u034f\u2800\u3164\u115f\u1160\uffa0\ufe0f\U000e0100"`
		const heart = "\u2764\ufe0f"
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.run("set", name, heart)
		o.run("run", "HSET", "hash", name, heart)
		o.run("run", "SADD", "set", name)
		o.run("run", "ZADD", "zset", "1", name)
		for _, tc := range []struct{ command, want string }{
			{"scan a", escaped + "\n"},
			{"largest a", escaped + "\n"},
			{"mget " + name, escaped + "   " + heart + "\n"},
			{"get hash", escaped + "\t" + heart + "\n"},
			{"get set", escaped + "\n"},
			{"get zset", escaped + "\t1\n"},
			{"run HGETALL hash", escaped + "\t" + heart + "\n"},
			{"run ZRANGE zset 0 -1 WITHSCORES", escaped + "\t1\n"},
			{"run GET " + name, heart + "\n"},
		} {
			args := strings.Split(tc.command, " ")
			var screen strings.Builder
			run(t.Context(), args, o.getenv, o.dial, nil, session.Terminal{Device: &screen}, io.Discard)
			if !strings.HasSuffix(screen.String(), tc.want) {
				t.Errorf("kvctl %+q: a terminal gets %+q, want %+q at the end", tc.command, &screen, tc.want)
			}
			want := strings.ReplaceAll(tc.want, escaped, name)
			if piped := o.run(args...); !strings.HasSuffix(piped, want) {
				t.Errorf("kvctl %+q: a pipe gets %+q, want %+q at the end", tc.command, piped, want)
			}
		}
	})
}
