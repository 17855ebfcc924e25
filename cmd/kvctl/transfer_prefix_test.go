package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestRestoreOfAPrefixUndoesOnlyItsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := nodeForLargeRequests(t, 8)
		c, o, place := cluster.Client(), operatorOf(t, cluster), t.TempDir()
		fillWithCollections(t, c)
		runCommands(t, c, []string{"MSET", "app/large", strings.Repeat("x", 1<<20), "app/changed", "old", "app/retyped", "old"})
		o.run("backup", place)

		o.run("del", "string")
		o.run("del", "--prefix", "app/l", "--db", "7")
		laterWrites := [][]string{{"DEL", "app/retyped"}, {"SADD", "app/retyped", "new"}, {"MSET", "app/changed", "new", "app/log", "new"}}
		runCommands(t, c, laterWrites...)
		want := contentOf(t, c)
		before, err := c.Status(t.Context())
		must(t, "status", err)

		o.run("del", "--prefix", "app/")
		runCommands(t, c, laterWrites...)
		o.says("restore --prefix app/ "+place, "3 keys restored, 3 existed already")
		o.says("restore --prefix app/ "+place, "0 keys restored, 6 existed already")
		for _, flags := range []string{"--prefix binary\xff", "--prefix app/h --db 7"} {
			o.says("del "+flags, "1")
			o.says("restore "+flags+" "+place, "1 keys restored")
		}

		o.refused(`no key with the prefix "rank" in database 0, but it has some in database 7`, "restore", place, "--prefix", "rank")
		o.refused("not a pattern", "restore", place, "--prefix", "app/*")
		o.refused("give it a value", "restore", place, "--continue", "--prefix", "")
		o.refused("give it a value", "restore", place, "--prefix", "--continue")
		o.refused("--db needs --prefix", "restore", place, "--continue", "--db", "7")
		o.refused("omit --users", "restore", place, "--prefix", "s", "--users")
		o.refused("--tokens-above", "restore", place, "--prefix", "s", "--tokens-above", "5")
		wantContent(t, "after the restores", c, want)

		after, err := c.Status(t.Context())
		must(t, "status", err)
		if got, want := after.Partitions[0].Epoch, before.Partitions[0].Epoch; got != want {
			t.Errorf("the epoch rose from %d to %d", want, got)
		}
	})
}

func TestRestoreOfAPrefixRevivesNoLockAndNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(2))
		c, o, place := cluster.Client(), operatorOf(t, cluster), t.TempDir()
		o.run("set", kvwire.ObjectPrefix+"cart/1", "{}")
		want := contentOf(t, c)
		for _, key := range []string{kvwire.LockKey("a"), kvwire.TimersPausedKey, api.TimerPrefix + "a", kvwire.ReceiptPrefix + "a", kvwire.TimerNamePrefix + "a"} {
			_, err := c.SetWith(t.Context(), key, []byte("1099511627778"), client.SetOptions{TTL: time.Hour})
			must(t, "set", err)
		}
		o.run("backup", place)
		deleteEverything(t, c)

		o.says("restore --prefix lock "+place, "0 keys restored", "locks are not restored")
		o.refused("add --allow-partial", "restore", "--prefix", "object", place)
		o.says("restore --allow-partial --prefix object "+place, "1 keys restored", "object timers are not restored")
		wantContent(t, "after the restores", c, want)
	})
}

func TestRestoreOfAPrefixNeedsPermissionsOnlyForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-join-token-that-is-long-enough-for-a-cluster"
		cluster := kvtest.New(t, secure(singleNode(2), joinToken))
		admin, place := operatorOf(t, cluster, "JOIN_TOKEN="+joinToken), t.TempDir()
		token := admin.createUser("app", "--role", "read-write", "--prefix", "app/", "--databases", "3")
		app := operatorOf(t, cluster, "KVCTL_TOKEN="+token)
		app.run("set", "app/a", "1", "--db", "3")
		admin.run("backup", place, "--users")
		app.run("del", "--prefix", "app/", "--db", "3")

		app.refused("may only use keys", "restore", place, "--prefix", "a", "--db", "3")
		if out := app.run("restore", place, "--prefix", "app/", "--db", "3"); out != "1 keys restored, 0 existed already, 0 had expired\n" {
			t.Errorf("restore printed %q", out)
		}
	})
}
