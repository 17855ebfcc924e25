package kvstore_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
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
				short.Skip(t)
			}
			synctest.Test(t, func(t *testing.T) {
				nodes := startCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, MinInSync: 3}})
				c := nodes[0].cluster
				c.WaitHealthy()
				if c.Leader() == nodes[2].ck.GetMyNodeID() {
					nodes[1], nodes[2] = nodes[2], nodes[1]
				}
				paused := nodes[2].ck.GetMyNodeID()
				key := nodes[test.primary].keyOn()
				publisher, reader := nodes[0].wire(), nodes[1].wire()
				for _, conn := range []*wire{publisher, reader} {
					conn.want(fmt.Sprintf("SELECT %d;SET %s old", test.database, key), "OK OK")
				}
				first := nodes[0].subscriber("news")
				control := nodes[0].subscriber("control")

				c.Pause(paused)
				got := brief(publisher.do(steps(strings.ReplaceAll(test.request, "<key>", key))))
				if !strings.HasSuffix(got, "UNKNOWN") {
					t.Fatalf("the publisher got %s", got)
				}
				first.wantEnd(time.Second)
				<-time.After(5*time.Second + test.pause)

				// Node 1 has had no subscriber so far.
				returned := []*wire{nodes[0].subscriber("news"), nodes[1].subscriber("news")}
				reader.want("GET "+key, "old")
				c.Resume(paused)
				await.True(t, "the commit", func() bool { return brief(reader.do(steps("GET "+key))) == "v" })
				for _, s := range returned {
					s.wantEnd(time.Second)
				}
				if !strings.HasPrefix(test.request, "EVAL") { // a script may publish on any channel
					control.want("", "")
				}
			})
		})
	}
}
