package main

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestBusyShowsEachUserOnlyItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-token-for-the-busy-test"
		c := kvtest.New(t, secure(singleNode(1), joinToken))
		owner := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		ann := operatorOf(t, c, "KVCTL_TOKEN="+owner.createUser("ann", "--role", "read-only", "--prefix", "ann/"))
		<-time.After(10 * time.Second)
		for range 3 {
			owner.run("incr", "secret")
		}
		owner.run("set", "ann/other", "v", "--db", "1")
		owner.run("set", "ann/own", "v")
		<-time.After(2 * time.Second)

		const partitions = `0 reads and 0.5 writes per second in the last 10 seconds

PARTITION     PRIMARY   READS/S   WRITES/S   SHARE
partition-0   node-1    0         0.5        100%

PARTITION     DB   READS/S   WRITES/S   SHARE   KEY
`
		const secret = "partition-0   0    0         0.3        60%     secret\n"
		const own = "partition-0   0    0         0.1        20%     ann/own\n"
		const onlyOwnClients = "Only an admin sees the clients of other users.\n"
		const other = "partition-0   1    0         0.1        20%     ann/other\n"
		for _, tc := range []struct{ name, got, keys string }{
			{"the owner", owner.run("busy"), secret + own + other},
			{"the owner with a limit", owner.run("busy", "--limit", "1"), secret},
			{"ann", ann.run("busy"), own + onlyOwnClients},
			{"ann with a limit", ann.run("busy", "--limit", "1"), own + onlyOwnClients},
		} {
			tables, _, hasClients := strings.Cut(tc.got, "\nCLIENT ")
			if tables != partitions+tc.keys || hasClients != strings.Contains(tc.name, "owner") {
				t.Errorf("%s sees:\n%s\nwant:\n%s", tc.name, tc.got, partitions+tc.keys)
			}
		}
		ann.says("busy -o json", `"key":"ann/own"`, `"writes_per_second":0.1`)
		owner.refused("--limit is 101: use 1 to 100", "busy", "--limit", "101")
	})
}

func TestBusyCountsEachCommandOfAPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(6))
		<-time.After(10 * time.Second)
		pipeline := c.Redis("node-1").Pipeline()
		for i := range 50 {
			pipeline.MSet(t.Context(), fmt.Sprint("a", i), "v", fmt.Sprint("b", i), "v")
		}
		_, err := pipeline.Exec(t.Context())
		must(t, "write", err)
		for i := range 50 {
			pipeline.Get(t.Context(), fmt.Sprint("a", i))
		}
		_, err = pipeline.Exec(t.Context())
		must(t, "read", err)
		<-time.After(2 * time.Second)
		operatorOf(t, c).says("busy", "5.0 reads and 10 writes per second")
	})
}
