package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestALoopFromScanToDelReachesEveryKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, singleNode(1))
		cl := c.ClientWith(client.Config{})
		for _, key := range []string{"plain", `App\User`, "two\nlines", "--prefix=p", "-h", " blank ", "\x00\xff", `"plain"`, "'a'", "é"} {
			_, err := cl.Set(t.Context(), key, []byte("v"))
			must(t, "set", err)
		}
		o := operatorOf(t, c)
		for _, misquoted := range []string{`"App\\User"`, `"App\User"`, `App\\User`, `"two\nlines"`} {
			o.refused("--quoted", "del", misquoted)
			o.refused("--quoted", "run", "DEL", "plain", misquoted)
		}
		o.says(`del "twonlines"`, "there is no key")
		o.refused("read -r", "del", "--quoted", `"twonlines"`)
		o.refused("only to KEY", "del", "--quoted", "--prefix", "p")

		scan := o.try(t.Context(), "", "scan", "--prefix", "", "--timeout", "1s", "--timeout", "5s")
		for line := range strings.Lines(scan.stdout) {
			line = strings.TrimSuffix(line, "\n")
			if got := o.run("get", "--quoted", "--", line); got != "v" {
				t.Errorf("get %s: %q", line, got)
			}
			o.run("del", "--quoted", "--", line)
		}
		if left := o.run("scan"); left != "" {
			t.Errorf("the loop has skipped %s", left)
		}
	})
}

func TestAWrapperScriptCanPassDefaultsAndEmptyVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.run("set", "--ttl", "1s", "--ttl", "2h", "--db", "1", "--db", "0", "--if-version", "", "--if-absent", "--", "-ok", "v")
		<-time.After(2 * time.Second)
		for _, line := range [][]string{{"scan", "--prefix", "-o"}, {"scan", "--sorted=false", "--reverse"}, {"export", ""}} {
			if got := o.try(t.Context(), "", line...); got.code != 0 || !strings.Contains(got.stdout, "-ok") {
				t.Errorf("%q: %+v", line, got)
			}
		}
		o.says("export dump.rdb", "JSON Lines")
		o.says("import dump.rdb --key-column= --value-column= --type-column= --lease-ttl=", "")
		o.says("backup saved", "")
		must(t, "rename", os.Rename("saved", "-"))
		o.says("backup verify -", "on this machine")
	})
}

func TestWatchSaysThatAKeyHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.run("set", "--ttl", "2s", "k", "v")
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if got := o.try(ctx, "", "watch", "-o", "json"); !strings.Contains(got.stdout, `"deleted":true,"expired":true`) {
			t.Errorf("%+v", got)
		}
	})
}
