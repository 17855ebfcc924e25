package kvstore_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// With MinInSync 3, a write waits for a paused replica as long as the pause lasts.
func TestASubscriberEndsIfAnUnknownOutcomeCommitsLater(t *testing.T) {
	const transaction = "MULTI;SET <key> v;PUBLISH news written;EXEC"
	for name, test := range map[string]struct {
		request string
		// primary is the index of the key's node. The publisher uses node 0.
		primary  int
		database int
		// pause is how long the write waits after the UNKNOWN.
		pause time.Duration
	}{
		"transaction":       {request: transaction},
		"forwarded":         {request: transaction, primary: 1},
		"in database 3":     {request: transaction, database: 3},
		"script":            {request: "EVAL redis.call('set',KEYS[1],'v')redis.call('publish','news','written') 1 <key>", primary: 1},
		"indirect script":   {request: "EVAL redis[ARGV[1]]('set',KEYS[1],'v')redis[ARGV[1]]('publish','news','written') 1 <key> call"},
		"after two minutes": {request: transaction, pause: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "transaction" {
				need.Time(t)
			}
			synctest.Test(t, func(t *testing.T) {
				nodes := testworld.StartCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, MinInSync: 3}})
				c := nodes[0].Cluster
				c.WaitHealthy()
				if c.Leader() == nodes[2].ClusterKit.GetMyNodeID() {
					nodes[1], nodes[2] = nodes[2], nodes[1]
				}
				paused := nodes[2].ClusterKit.GetMyNodeID()
				key := nodes[test.primary].OwnKey()
				publisher, reader := nodes[0].RawRedis(), nodes[1].RawRedis()
				for _, conn := range []*rawredis.Conn{publisher, reader} {
					conn.Want(fmt.Sprintf("SELECT %d;SET %s old", test.database, key), "OK OK")
				}
				first := subscriber(nodes[0], "news")
				control := subscriber(nodes[0], "control")

				c.Pause(paused)
				got := rawredis.Brief(publisher.Do(rawredis.Steps(strings.ReplaceAll(test.request, "<key>", key))))
				if !strings.HasSuffix(got, "UNKNOWN") {
					t.Fatalf("the publisher got %s", got)
				}
				first.WantEnd(time.Second)
				<-time.After(5*time.Second + test.pause)

				// Node 1 has had no subscriber so far.
				returned := []*rawredis.Conn{subscriber(nodes[0], "news"), subscriber(nodes[1], "news")}
				reader.Want("GET "+key, "old")
				c.Resume(paused)
				await.True(t, "the commit", func() bool { return rawredis.Brief(reader.Do(rawredis.Steps("GET "+key))) == "v" })
				for _, s := range returned {
					s.WantEnd(time.Second)
				}
				if !strings.HasPrefix(test.request, "EVAL") { // a script may publish on any channel
					control.Want("", "")
				}
			})
		})
	}
}
