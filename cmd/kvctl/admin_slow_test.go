package main

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestSlowShowsEachUserOnlyWhatItMaySee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-token-for-the-slow-test"
		config := secure(singleNode(1), joinToken)
		addToken := config.Options
		config.Options = func(control *clusterkit.Options, o *kvstore.Options) {
			addToken(control, o)
			o.SlowRequest = 100 * time.Millisecond
		}
		c := kvtest.New(t, config)
		owner := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		user := func(name string, flags ...string) operator {
			return operatorOf(t, c, "KVCTL_TOKEN="+owner.createUser(append([]string{name}, flags...)...))
		}
		ann, cat := user("ann", "--role", "read-write", "--prefix", "ann/"), user("cat", "--role", "read-write")
		bob := user("bob", "--role", "operator")
		owner.says("slow", "No request took even a tenth of SLOW_REQUEST (100ms).")

		c.Disk("node-1").SetDelay(150 * time.Millisecond)
		ann.run("set", "ann/own\nforged row", "planted-value")
		cat.run("set", "secret", "planted-value", "--db", "3")
		c.Disk("node-1").SetDelay(20 * time.Millisecond)
		cat.run("set", "brief", "v")
		c.Disk("node-1").SetDelay(0)

		for name, tc := range map[string]struct {
			user       operator
			has, lacks []string
		}{
			"owner": {owner, []string{"2 requests", "fsync node-1 (100%)", `"ann/own\nforged row"`, "3    secret", " ann ", " cat ", "kvctl.test", "slow --all"}, []string{"brief"}},
			"ann":   {ann, []string{"1 request,", "ann/own", " ann "}, []string{"secret", " cat "}},
			"bob":   {bob, []string{"2 requests", "secret"}, []string{" ann ", " cat ", "kvctl.test"}},
		} {
			out := tc.user.run("slow")
			for _, text := range tc.has {
				if !strings.Contains(out, text) {
					t.Errorf("%s does not see %q:\n%s", name, text, out)
				}
			}
			for _, text := range append(tc.lacks, "planted") {
				if strings.Contains(out, text) {
					t.Errorf("%s sees %q:\n%s", name, text, out)
				}
			}
		}
		owner.says("slow --all --limit 3", "brief")
		if out := owner.run("slow", "--all", "--limit", "2"); strings.Contains(out, "brief") {
			t.Errorf("the latest request is ahead of slower ones:\n%s", out)
		}
		owner.run("user", "create", "ann", "--prefix", "other/")
		if out := ann.run("slow", "-o", "json"); strings.Contains(out, "ann/own") || !strings.Contains(out, `"user":"ann"`) {
			t.Errorf("after a change of her prefix, ann sees %s", out)
		}
		<-time.After(time.Minute)
		owner.says("slow --since 10s", "No request took")
		owner.refused("--limit is 0", "slow", "--limit", "0")
		for _, tc := range []struct {
			user operator
			args string
			want int
		}{
			{owner, "slow --node nobody", session.ExitNotFound},
			{bob, "disconnect --user ann", session.ExitAuthentication},
			{owner, "disconnect", session.ExitUsage},
			{owner, "disconnect --user=", session.ExitUsage},
			{owner, "disconnect some-host", session.ExitUsage},
			{owner, "disconnect 192.0.2.1", session.ExitNotFound},
		} {
			if r := tc.user.try(t.Context(), "", strings.Fields(tc.args)...); r.code != tc.want {
				t.Errorf("%s: %+v, want exit code %d", tc.args, r, tc.want)
			}
		}
	})
}

func TestExpensiveClientIsFoundAndDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := threeNodes(6)
		config.Cluster.ReplicationFactor = 2 // so that a scan needs other nodes
		c := kvtest.New(t, config)
		ctx, admin := t.Context(), operatorOf(t, c)
		name := "report" + strings.Repeat("-", 100)
		victim, scanner, waiter := c.Redis("node-1"), c.Redis("node-2").Conn(), c.Redis("node-3").Conn()
		defer scanner.Close()
		defer waiter.Close()
		must(t, "name", scanner.ClientSetName(ctx, name).Err())
		must(t, "name", waiter.ClientSetName(ctx, name).Err())
		<-time.After(10 * time.Second)
		for key := range strings.FieldsSeq("a b c d e f g h i j") {
			must(t, "set", victim.Set(ctx, key, "v", 0).Err())
		}
		admin.run("set", "large", strings.Repeat("v", 900_000))
		c.SetDelay("node-2", "node-1", 50*time.Millisecond) // only waits take virtual time
		c.SetDelay("node-2", "node-3", 50*time.Millisecond)
		must(t, "keys", scanner.Keys(ctx, "*x").Err())
		c.SetDelay("node-2", "node-1", 0)
		c.SetDelay("node-2", "node-3", 0)
		<-time.After(2 * time.Second)

		var busy api.Busy
		must(t, "decode", json.Unmarshal([]byte(admin.run("busy", "-o", "json")), &busy))
		if len(busy.Clients) < 3 {
			t.Fatalf("the clients are %+v", busy.Clients)
		}
		if first := busy.Clients[0]; first.Name != name[:kvwire.MaxClientNameBytes] || first.Op != "keys" || first.Scanned != 1.1 {
			t.Errorf("the most expensive client is %+v", first)
		}
		if second := busy.Clients[1]; second.Op != "set" || second.RequestBytes < 90_000 {
			t.Errorf("the second client is %+v", second)
		}
		admin.says("busy", "also scan 1.1 keys per second", "report")

		popped := make(chan error)
		go func() { popped <- waiter.BLPop(ctx, 0, "jobs").Err() }()
		<-time.After(time.Second)
		admin.says("disconnect --user default --name "+name, "Connections closed: 2")
		must(t, "push", victim.RPush(ctx, "jobs", "job").Err())
		if err := <-popped; err == nil || victim.LLen(ctx, "jobs").Val() != 1 {
			t.Errorf("a disconnected client has taken the job: %v", err)
		}

		c.Pause("node-3")
		if r := admin.try(ctx, "", "disconnect", "--name", "report"); r.code == session.ExitOK || !strings.Contains(r.stderr, "node-3") {
			t.Errorf("with a paused node: %+v", r)
		}
		c.Resume("node-3")
	})
}
