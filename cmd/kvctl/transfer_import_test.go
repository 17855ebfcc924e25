package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// On the real clock, an import that a busy machine delays for a second would connect in the background.
func TestImportAndExportRefuseBeforeTheyAskTheCluster(t *testing.T) {
	runInBubble(t, "on virtual time", expectRefusalsWithoutRequests)
}

func expectRefusalsWithoutRequests(t *testing.T) {
	addr := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) })
	for _, tc := range []struct {
		args string
		code int
		want string
	}{
		{"import -", session.ExitError, "nothing was written: standard input: line 3"},
		{"import - --format jsonl", session.ExitError, "line 1: not valid JSON"},
		{"import .", session.ExitError, "kvctl restore"},
		{"import - --format xml", session.ExitUsage, "use jsonl"},
		{"import - --encoding runes", session.ExitUsage, "--encoding"},
		{"import - --separator ;;", session.ExitUsage, "--separator"},
		{"import - --lease-ttl 60", session.ExitUsage, "--lease-ttl"},
		{"import - --expiring-fields keep", session.ExitUsage, "only to a running Redis"},
		{"import redis://" + addr + " --expiring-fields yes", session.ExitUsage, "use keep or drop"},
		{"import redis://:secret@" + addr + "/x", session.ExitUsage, "URL"},
		{"import redis:/:secret@" + addr, session.ExitUsage, "URL"},
		{"import redis://user:secret", session.ExitUsage, "URL"},
		{"import https://user:secret@" + addr, session.ExitUsage, "pipe"},
		{"import - redis://:secret@" + addr, session.ExitUsage, "one at a time"},
		{"export all.xlsx", session.ExitUsage, ".csv"},
		{"export user/", session.ExitUsage, "--prefix"},
		{"export --format etcd", session.ExitUsage, "jsonl or csv"},
	} {
		got := kvctlRun(t, "key,value\nann,1\nbob\n", append(strings.Fields(tc.args), "--endpoints", addr)...)
		if got.code != tc.code || !strings.Contains(got.stderr, tc.want) || strings.Contains(got.stderr, "secret") || strings.Contains(got.stderr, "usage:") {
			t.Errorf("%s: %+v, want %d and %q", tc.args, got, tc.code, tc.want)
		}
	}
}

func TestASignalEndsAnImportFromAnIdlePipe(t *testing.T) {
	stdin, producer := io.Pipe()
	defer producer.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(producer, "key,value\nann,1\n")
		interrupt()
	}()
	args := []string{"import", "-", "--endpoints", serve(t, http.NotFound)}
	if code := run(ctx, args, noEnv, loopback.DialContext, stdin, io.Discard, io.Discard); code != session.ExitInterrupted {
		t.Errorf("exit code %d", code)
	}
}

func TestImportOfADumpWritesItsTypes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		o := operatorOf(t, cluster)
		expect := func(code int, want, stdin string, flags ...string) {
			t.Helper()
			got := o.try(t.Context(), stdin, append([]string{"import", "-"}, flags...)...)
			if got.code != code || !strings.Contains(got.stdout+got.stderr, want) {
				t.Fatalf("%q %q: %+v, want exit code %d and %q", stdin, flags, got, code, want)
			}
		}
		const half = "key,type,field,value,score,id\nuser:1,hash,name,Ann,,\njobs,list,,a,,\nuser:1,hash,city,Oslo,,\njobs,list,,b,,\n"
		const whole = half + "tags,set,,x,,\nranking,zset,,ann,1.5,\nlog,stream,,\"[1,2]\",,7-0\ngreeting,string,,hello,,\n"
		expect(session.ExitError, `nothing was written: standard input: line 10: type is "ReJSON-RL"`, whole+"doc,ReJSON-RL,,{},,\n")
		expect(session.ExitOK, "6 keys would be imported\n", whole, "--dry-run")
		expect(session.ExitOK, "2 keys imported\n", half)
		expect(session.ExitOK, "4 keys imported, 2 unchanged\n", whole)
		o.says("run HGETALL user:1", "Ann", "Oslo")
		o.says("run LRANGE jobs 0 -1", "a\nb\n")
		o.says("run SISMEMBER tags x", "1")
		o.says("run ZSCORE ranking ann", "1.5")
		o.says("run XRANGE log - +", "7-0")
		expect(session.ExitOK, "0 keys imported, 1 unchanged\n", `{"key":"user:1","type":"hash","value":{"name":"Ann","city":"Oslo"}}`)

		expect(session.ExitError, "--type-column none", "key,type,value\nsquat,set,10\n")
		expect(session.ExitOK, "1 key imported\n", "key,type,value\nsquat,set,10\n", "--type-column", "None")
		o.says("run GET squat", "10")

		const exported = "key,type,field,content,ttl\n"
		expect(session.ExitOK, "several values, of which the last counts:\n  \"twice\"", exported+"twice,hash,a,1,\ntwice,hash,a,2,\n")
		expect(session.ExitOK, "1 key imported; 1 difference from the source", exported+"mixed,hash,a,1,\nmixed,hash,b,2,60\n", "--allow-partial")
	})
}
