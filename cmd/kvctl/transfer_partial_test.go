package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// wantPartial checks that an import names what it would leave out, and writes the key "a" only with --allow-partial.
func (o operator) wantPartial(named, stdin string, args ...string) {
	o.t.Helper()
	for _, tc := range []struct {
		flags  []string
		code   int
		writes bool
	}{
		{[]string{"--dry-run"}, session.ExitError, false},
		{[]string{"--overwrite"}, session.ExitError, false},
		{[]string{"--dry-run", "--allow-partial"}, session.ExitOK, false},
		{[]string{"--overwrite", "--allow-partial"}, session.ExitOK, true},
	} {
		got := o.try(o.t.Context(), stdin, slices.Concat([]string{"import"}, args, tc.flags)...)
		namesFlag := strings.Contains(got.stderr, "--allow-partial")
		if got.code != tc.code || !strings.Contains(got.stderr, named) || namesFlag != (tc.code != session.ExitOK) {
			o.t.Errorf("%s, %v: %+v, want exit code %d", named, tc.flags, got, tc.code)
		}
		if written := o.run("run", "DEL", "a") == "1\n"; written != tc.writes {
			o.t.Errorf("%s, %v: the other key was written: %v", named, tc.flags, written)
		}
	}
}

func TestImportOfAFileFailsBeforeItLeavesOutData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.request(http.MethodPost, kvwire.PathLocks+"job?ttl=1h", "")
		const etcd = `{"header":{"revision":4},"kvs":[{"key":"YQ==","value":"MQ=="},`
		const consul = `{"key":"a","flags":0,"value":"aGk="}`
		for named, file := range map[string]string{
			"the key has a lease":            etcd + `{"key":"Yg==","value":"MQ==","lease":7}]}`,
			"--lease-ttl imports it":         `{"key":"a","mod_revision":2,"value":"text"}{"key":"b","mod_revision":3,"value":"text","lease":7}`,
			"the key has more than":          etcd + `{"key":"` + strings.Repeat("YWFh", api.MaxKeyBytes) + `","value":"MQ=="}]}`,
			`without their "flags"`:          consul + `{"key":"b","flags":42,"value":"aGk="}`,
			`without their "namespace"`:      consul + `{"key":"b","flags":0,"value":"aGk=","namespace":"team"}`,
			`without their "Session"`:        `{"Key":"a","LockIndex":1,"Value":"aGk=","Session":"s"}`,
			`without their "metadata"`:       `{"key":"a","value":"1","base64":false,"metadata":{"owner":"ann"}}`,
			`without their "pttl"`:           "key,value,pttl\na,1,60000\n",
			`without their "database"`:       "key,value,database\na,1,3\n",
			`"ttl_sec" is not imported`:      "key,value,ttl_sec\na,1,60\n",
			`"expireAtMs" is not imported`:   `{"key":"a","value":"1","expireAtMs":1900000000000}`,
			"line 1 looks like a row":        "b,2\nkey,value\na,1\n",
			"line 2 looks like a row":        "People\nb,2\n\nkey,value\na,1\n",
			`"valid_until" is not imported`:  "key,value,valid_until\na,1,2030-01-01T00:00:00Z\n",
			"differ in their expiry":         "key,type,field,content,ttl\na,hash,x,1,\na,hash,y,2,60\n",
			"is a lock that a client holds:": "key,value\na,1\nlock/job,1\n",
		} {
			o.wantPartial(named, file, "-")
		}
	})
}

func TestImportThatLosesNothingNeedsNoFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for _, file := range []string{
			"key,value\na,0\na,1\nkey,value\nlock/free,1\n",
			"People\nkey,value,comment\na,1,new\n",
			"Exported today,\n\nkey,value\na,1\n",
			"key,value,expires\na,1,\nb,2,1999-01-01T00:00:00Z\n",
			"key,value,pttl,database\na,1,-1,0\n",
			`{"key":"a","flags":0,"value":"MQ==","namespace":"default"}`,
		} {
			if got := o.try(t.Context(), file, "import", "-"); got.code != session.ExitOK || o.run("run", "GETDEL", "a") != "1\n" {
				t.Errorf("%q: %+v", file, got)
			}
		}
	})
}

func TestImportRejectsConcatenatedFilesThatItWouldMisread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for file, flags := range map[string][]string{
			"key,value\na,1\nvalue,key\n2,b\n":        nil,
			"key,value\na,1\n\ufeffKey,Value\nb,2\n":  nil,
			"key,value,ttl\na,1,60\nkey,value\nb,2\n": nil,
			"key,value,note\na,1,\nnote,key,value\n":  nil,
			"id,name\na,1\nname,id\n2,b\n":            {"--key-column", "id", "--value-column", "name"},
			"\ufeffa,1\nb,2\n\ufeffc,3\n":             {"--no-header"},
		} {
			got := o.try(t.Context(), file, append([]string{"import", "-"}, flags...)...)
			if got.code != session.ExitError || !strings.Contains(got.stderr, "line 3") || !strings.Contains(got.stderr, "each file") {
				t.Errorf("%q: %+v", file, got)
			}
		}
		o.says("count", "0\n")

		o.run("set", "value", "key")
		exported := o.try(t.Context(), "", "export", "--format", "csv").stdout
		o.run("del", "value")
		if got := o.try(t.Context(), exported, "import", "-"); got.code != session.ExitOK || o.run("run", "GET", "value") != "key\n" {
			t.Errorf("an export with a row that resembles a header: %+v", got)
		}
	})
}

func TestImportFromRedisFailsBeforeItLeavesOutData(t *testing.T) {
	t.Parallel()
	addr := realserver.StartRedis(t, "--databases", "32").Addr
	source := redis.NewClient(&redis.Options{Addr: addr})
	defer source.Close()
	o := operatorOf(t, kvtest.New(t, singleNode(1)))
	fill := func(commands ...[]any) {
		t.Helper()
		for _, command := range append([][]any{{"flushall"}, {"function", "flush"}, {"set", "a", "1"}}, commands...) {
			must(t, "fill Redis", source.Do(t.Context(), command...).Err())
		}
	}
	url := "redis://" + addr
	for named, commands := range map[string][][]any{
		"the value has more than": {{"setrange", "huge", 17_000_000, "x"}},
		"the key has more than":   {{"set", strings.Repeat("k", api.MaxKeyBytes+1), "1"}},
		"has no database 20":      {{"copy", "a", "b", "db", 20}},
		"consumer groups":         {{"xgroup", "create", "log", "workers", "$", "mkstream"}},
		"function libraries":      {{"function", "load", "#!lua name=mine\nredis.register_function('one', function() return 1 end)"}},
	} {
		fill(commands...)
		o.wantPartial(named, "", url)
	}
	fill([]any{"copy", "a", "b", "db", 3}, []any{"acl", "setuser", "reader", "on", ">secret", "~*", "+@read"})
	o.wantPartial("rejects INFO", "", "redis://reader:secret@"+addr)
	o.wantPartial("database 3 is not imported", "", url, "--db", "0")
	o.says("import "+url+"/0", "database 3 is not imported", "1 key imported")
}

func TestImportNeverGuessesAnEncoding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		const polish = "key;value\r\na;1\r\ncity;\xa3\xf3d\x9f\r\n"
		for _, wrong := range []string{"", "utf-8", "ascii", "iso-8859-2"} {
			got := o.try(t.Context(), polish, "import", "-", "--encoding="+wrong)
			if got.code != session.ExitError || !strings.Contains(got.stderr, "line 3") || !strings.Contains(got.stderr, "--encoding") {
				t.Errorf("--encoding=%s: %+v", wrong, got)
			}
		}
		got := o.try(t.Context(), polish, "import", "-", "--encoding", "windows-1250")
		if !strings.Contains(got.stdout, "2 keys imported\n") {
			t.Errorf("%+v", got)
		}
		o.says("get city", "Łódź")
	})
}
