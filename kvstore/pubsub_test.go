package kvstore_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// subscriber returns a new connection that has subscribed to a channel.
func subscriber(w *testworld.World, channel string) *rawredis.Conn {
	w.T.Helper()
	conn := w.RawRedis()
	conn.Want("SUBSCRIBE "+channel, "[subscribe "+channel+" 1]")
	return conn
}

func TestMessagesReachAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		publisher := nodes[0].RawRedis()
		publisher.Want("PUBLISH news unheard", "0")
		batches := nodes[0].Metric("kvstore_pubsub_batches_total")
		publisher.Want("PUBLISH news unheard", "0")
		if nodes[0].Metric("kvstore_pubsub_batches_total") != batches {
			t.Error("nodes without subscribers go on getting messages")
		}

		var subscribers []*rawredis.Conn
		for i, w := range nodes {
			subscribers = append(subscribers, subscriber(w, "news"))
			publisher.Want("PUBLISH news hello", fmt.Sprint(i+1))
			for _, s := range subscribers {
				s.Want("", "[message news hello]")
			}
		}
		nodes[1].RawRedis().Want("PUBSUB NUMSUB news;PUBSUB CHANNELS", "[news 3] [news]")
		if list := nodes[1].RawRedis().Do(rawredis.Steps("CLIENT LIST TYPE pubsub"))[0].Text; strings.Count(list, "\n") != 1 || !strings.Contains(list, "flags=P db=0 sub=1 psub=0 ssub=0") {
			t.Errorf("CLIENT LIST: %q", list)
		}

		// A pipeline keeps its order, and shares the calls to the other nodes.
		var commands, messages []string
		for i := range 100 {
			commands = append(commands, fmt.Sprintf("MULTI;SET k%d v;PUBLISH news a%[1]d;EXEC;INCR n%[1]d;PUBLISH news b%[1]d", i))
			messages = append(messages, fmt.Sprintf("[message news a%d] [message news b%[1]d]", i))
		}
		batches = nodes[0].Metric("kvstore_pubsub_batches_total")
		publisher.Want(strings.Join(commands, ";"), strings.TrimSpace(strings.Repeat("OK QUEUED QUEUED [OK 3] 1 3 ", 100)))
		for _, s := range subscribers {
			s.Want("", strings.Join(messages, " "))
		}
		if sent := nodes[0].Metric("kvstore_pubsub_batches_total") - batches; sent > 100 {
			t.Errorf("200 messages for two nodes have taken %v batches", sent)
		}

		// A message waits for the commit of the writes before it.
		for _, id := range nodes[0].Cluster.IDs() {
			nodes[0].Cluster.Disk(id).SetDelay(200 * time.Millisecond)
		}
		for i, w := range nodes {
			key := w.OwnKey()
			publisher.Send(fmt.Sprintf("SET %s %d;PUBLISH news stored", key, i))
			subscribers[0].WantNext("[message news stored]")
			nodes[0].RawRedis().Want("GET "+key, fmt.Sprint(i))
			publisher.Want("", "OK 3")
		}

		// A transaction that is undone publishes nothing.
		publisher.Want("MULTI;PUBLISH news undone;INCR k0;EXEC;MULTI;SUBSCRIBE news;DISCARD", "OK QUEUED QUEUED ERR OK UNSUPPORTED OK")
		subscribers[0].Want("", "")
	})
}

func TestScriptsPublishOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		subscriber := subscriber(nodes[2], "news")
		publisher := nodes[0].RawRedis()
		for _, w := range nodes {
			key := w.OwnKey()
			for script, want := range map[string]string{
				// It is repeated with a key that it has not declared.
				"redis.call('publish','news',redis.call('incr',ARGV[1]..'undeclared'))": "-1",
				// It is repeated as a long script.
				"redis.call('publish','news',1)for\ti=1,50000\tdo\tend": "-1",
				// Its reply is as deep as a reply can be.
				"redis.call('publish','news',1)return" + strings.Repeat("{", 15) + "1" + strings.Repeat("}", 15): strings.Repeat("[", 15) + "1" + strings.Repeat("]", 15),
			} {
				publisher.Want("EVAL "+script+" 1 "+key+" "+key, want)
				subscriber.Want("", "[message news 1]")
			}
			publisher.Want("EVAL redis.call('publish','news',1)error('undone') 1 "+key, "ERR")
			publisher.Want("MULTI;EVAL redis.call('publish','news',1) 1 "+key+";INCRBY k x;EXEC", "OK QUEUED QUEUED ERR")
			publisher.Want("EVAL redis.call('publish','news',1)redis.call('publish','news',('x'):rep(2^24+1)) 1 "+key, "LIMIT")
			subscriber.Want("", "")
		}

		body := strings.NewReader(`{"commands":[["EVAL","return redis.call('publish','news',1)","0"]]}`)
		if _, answer := nodes[0].Send(identity.Login{}, "POST "+kvwire.PathCommands, body); !strings.Contains(answer, `{"replies":[1]}`) {
			t.Errorf("a script over HTTP: %s", answer)
		}
		subscriber.Want("", "[message news 1]")

		// The scripts of a pipeline run as a group, which is evaluated again for their undeclared keys.
		var commands, messages []string
		for i := range 20 {
			commands = append(commands, fmt.Sprintf("EVAL redis.call('publish','news',ARGV[1]..redis.call('incr',ARGV[1])) 1 k%d u%[1]d:;PUBLISH news %[1]d", i))
			messages = append(messages, fmt.Sprintf("[message news u%d:1] [message news %[1]d]", i))
		}
		publisher.Want(strings.Join(commands, ";"), strings.TrimSpace(strings.Repeat("-1 1 ", 20)))
		subscriber.Want("", strings.Join(messages, " "))

		key := nodes[1].OwnKey()
		for _, id := range nodes[0].Cluster.IDs() {
			nodes[0].Cluster.Disk(id).SetDelay(3 * time.Second)
		}
		publisher.Want("EVAL redis.call('set',KEYS[1],1)redis.call('publish','news',1) 1 "+key, "UNKNOWN")
		subscriber.WantEnd(time.Second)
		for _, id := range nodes[0].Cluster.IDs() {
			nodes[0].Cluster.Disk(id).SetDelay(0)
		}
	})
}

func TestSubscribersEndWhenTheyMayMissMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		c := nodes[0].Cluster
		publisher := nodes[0].RawRedis()

		// The outcome of a transaction is unknown.
		local := subscriber(nodes[0], "news")
		remote := subscriber(nodes[1], "news")
		key := nodes[0].OwnKey()
		for _, id := range c.IDs() {
			c.Disk(id).SetDelay(3 * time.Second)
		}
		publisher.Want("MULTI;SET "+key+" v;PUBLISH news unsure;EXEC", "OK QUEUED QUEUED UNKNOWN")
		for _, id := range c.IDs() {
			c.Disk(id).SetDelay(0)
		}
		local.WantEnd(time.Second)
		remote.WantEnd(time.Second)

		// A node is cut off. Its subscriber ends, and it refuses to publish and to subscribe.
		c.WaitHealthy()
		remote = subscriber(nodes[2], "news")
		c.Isolate("node-3")
		remote.WantEnd(6 * time.Second)
		nodes[2].RawRedis().Want("PUBLISH news alone;MULTI;PUBLISH news alone;EXEC", "CLUSTERDOWN OK QUEUED CLUSTERDOWN")
		refused := nodes[2].RawRedis()
		refused.Send("SUBSCRIBE news")
		refused.WantNext("CLUSTERDOWN")
		refused.WantEnd(time.Second)

		// The others go on without it, and their subscribers get its messages when it is back.
		c.WaitFor("the end of its session", func(m *clusterkit.Map) bool { return !m.Node("node-3").Alive }, "node-1", "node-2")
		c.WaitReady("node-1", "node-2")
		remote = subscriber(nodes[1], "news")
		began := time.Now()
		publisher.Want("PUBLISH news without", "1")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("a dead node has delayed a publisher by %v", took)
		}
		remote.WantNext("[message news without]")
		c.Heal()
		c.WaitReady()
		c.WaitHealthy()
		remote = subscriber(nodes[1], "news")
		await.True(t, "a message of the node", func() bool {
			return rawredis.Brief(nodes[2].RawRedis().Do(rawredis.Steps("PUBLISH news back"))) != "CLUSTERDOWN"
		})
		remote.WantNext("[message news back]")

		// A node dies, perhaps between a commit and its messages.
		nodes[2].RawRedis().Want("EVAL redis.call(ARGV[1],'other','') 0 publish", "-1")
		c.Kill("node-3")
		remote.WantEnd(5 * time.Second)
	})
}

// A Celery worker that loses its subscription closes all its connections, and drops the job on its way.
func TestSubscribersOutliveANodeThatOwesThemNothing(t *testing.T) {
	for fault, inject := range map[string]func(*clustertest.Cluster, string){
		"stop":      (*clustertest.Cluster).Stop,
		"kill":      (*clustertest.Cluster).Kill,
		"power off": func(c *clustertest.Cluster, id string) { c.PowerOff(id) },
	} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := testworld.StartCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}})
				c := nodes[0].Cluster
				c.WaitHealthy()
				control := subscriber(nodes[0], "control")
				nodes[2].RawRedis().Want("PUBLISH control before;MULTI;SET k v;PUBLISH results done;EXEC;EVAL redis.call('set','k','w') 0",
					"1 OK QUEUED QUEUED [OK 0] -1")
				inject(c.Cluster, "node-3")
				nodes[1].RawRedis().Want("PUBLISH control during", "1")
				<-time.After(10 * time.Second)
				c.Restart("node-3")
				c.WaitHealthy()
				nodes[1].RawRedis().Want("PUBLISH control after", "1")
				control.WantNext("[message control before]", "[message control during]", "[message control after]")
			})
		})
	}
}

// Programs subscribe again at once, and then read the keys that the messages are about.
func TestANewSubscriberSeesTheLastWriteOfADeadNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}})
		c := nodes[0].Cluster
		survivor, lost := nodes[0], nodes[1]
		if c.Leader() == lost.ClusterKit.GetMyNodeID() {
			lost = nodes[2]
		}
		lostID := lost.ClusterKit.GetMyNodeID()
		key := survivor.OwnKey()
		first := subscriber(survivor, "news")
		for _, from := range c.IDs() {
			for _, to := range c.IDs() {
				c.SetDelay(from, to, 5*time.Millisecond)
			}
		}

		c.Disk(lostID).SetDelay(time.Second) // the commit waits for it
		lost.RawRedis().Send("MULTI;SET " + key + " v;PUBLISH news written;EXEC")
		<-time.After(200 * time.Millisecond)
		c.PowerOff(lostID)
		first.WantEnd(5 * time.Second)

		second := subscriber(survivor, "news")
		survivor.RawRedis().Want("GET "+key+";PUBLISH news later", "v 1")
		second.WantNext("[message news later]")
	})
}

func TestSubscribersHaveNoIdleTimeout(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, func(control *clusterkit.Options, _ *kvstore.Options) {
			if control.Config != nil {
				control.Config.LeaseDuration = time.Minute // few heartbeats
			}
		})
		patient := subscriber(w, "quiet")
		former := subscriber(w, "quiet")
		former.Want("UNSUBSCRIBE", "[unsubscribe quiet 0]")
		former.WantEnd(16 * time.Minute)
		w.RawRedis().Want("PUBLISH quiet late", "1")
		patient.WantNext("[message quiet late]")
	})
}

func TestSubscribersMustRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		patient := subscriber(w, "quiet")
		publisher := w.RawRedis()
		subscriber(w, "loud")
		large := strings.Repeat("x", limits.Small.Value)
		publisher.Want("PUBLISH loud x"+strings.Repeat("x", limits.MaxValue)+";SUBSCRIBE "+large[:api.MaxKeyBytes+1], "LIMIT LIMIT")
		sent := 0
		for sent < 50 && rawredis.Brief(publisher.Do(rawredis.Steps("PUBLISH loud "+large))) == "1" {
			sent++
			<-time.After(100 * time.Millisecond) // a subscriber gets a second to read
		}
		if queued := w.Metric("kvstore_pubsub_queued_bytes"); sent < 30 || sent == 50 || queued != 0 {
			t.Errorf("a subscriber that does not read got %d large messages, and %v bytes remain", sent, queued)
		}
		patient.Want("", "")
	})
}

func TestRightsCoverChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		tokens := map[string]string{}
		logIn := func(name string) *rawredis.Conn {
			conn := rawredis.NewConn(t, w.DialTLS(w.RedisAddr))
			conn.Want("AUTH "+tokens[name], "OK")
			return conn
		}
		for _, user := range []api.User{
			{Name: "root", Role: api.RoleAdmin},
			{Name: "app", Role: api.RoleReadWrite, Prefixes: []string{"app/"}},
			{Name: "reader", Role: api.RoleReadOnly},
		} {
			token, err := w.Users().Put(t.Context(), user)
			must(t, err)
			tokens[user.Name] = token
		}
		root, app, reader := logIn("root"), logIn("app"), logIn("reader")

		reader.Want("PUBLISH a 1;SUBSCRIBE other", "NOPERM [subscribe other 1]")
		app.Want("PUBLISH other 1;SPUBLISH other 1;SUBSCRIBE app/a other;SSUBSCRIBE other;PSUBSCRIBE *;PSUBSCRIBE app[/]*", strings.TrimSpace(strings.Repeat("NOPERM ", 6)))
		app.Want("MULTI;SET app/k 1;PUBLISH other 1;EXEC;GET app/k", "OK QUEUED NOPERM EXECABORT -1")
		app.Want("EVAL redis.call('publish',ARGV[1],1) 0 other;EVAL redis.call('publish',ARGV[1],1) 0 app/a", "NOPERM -1")
		logIn("reader").Want("EVAL redis.call('publish','other',1) 0", "NOPERM")
		app.Want("PUBSUB CHANNELS;PUBSUB NUMSUB other;CONFIG SET notify-keyspace-events KEA", "0 [other 0] NOPERM")
		id := root.Do(rawredis.Steps("CLIENT ID"))[0].Text
		app.Want("CLIENT TRACKING ON REDIRECT "+id, "ERR")

		// Notifications follow the rights to their keys.
		root.Want("CONFIG SET notify-keyspace-events E$", "OK")
		app.Want("PSUBSCRIBE app/* __key*", "[psubscribe app/* 1] [psubscribe __key* 2]")
		root.Want("PUBLISH app/a 1;PUBLISH __keys 2;SET secret 1;SELECT 1;SET app/elsewhere 1;SELECT 0;SET app/k 1", "1 0 OK OK OK OK OK")
		app.WantNext("[pmessage app/* app/a 1]", "[pmessage __key* __keyevent@0__:set app/k]")

		_, err := w.Users().Change(t.Context(), api.User{Name: "app", Prefixes: []string{"new/"}})
		must(t, err)
		app.WantEnd(time.Second)
		reader.Want("", "")
		must(t, w.Users().Delete(t.Context(), "reader"))
		reader.WantEnd(time.Second)

		if got := rawredis.Brief(root.Do(rawredis.Steps("RESET;SUBSCRIBE a;PUBLISH a 1;PUBSUB NUMPAT"))); got != "RESET NOAUTH NOAUTH NOAUTH" {
			t.Errorf("after RESET: %s", got)
		}
	})
}

func TestKeyspaceNotifications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		writer := nodes[0].RawRedis()
		early := subscriber(nodes[1], "__keyevent@0__:del")
		expiries := subscriber(nodes[2], "__keyevent@0__:expired")
		writer.Want("SET off 1;DEL off;CONFIG GET notify-keyspace-events", "OK 1 [notify-keyspace-events ]")
		writer.Want("CONFIG SET notify-keyspace-events Eh;CONFIG SET notify-keyspace-events E?", "UNSUPPORTED ERR")

		writer.Want("CONFIG SET notify-keyspace-events Egx;SET brief 1 PX 50;SET gone 1;DEL gone", "OK OK OK 1")
		early.WantNext("[message __keyevent@0__:del gone]")
		expiries.WantNext("[message __keyevent@0__:expired brief]")
		nodes[2].RawRedis().Want("CONFIG GET notify-keyspace-events", "[notify-keyspace-events gxE]")

		writer.Want("CONFIG SET notify-keyspace-events KEA", "OK")
		late := subscriber(nodes[2], "__keyspace@2__:k")
		writer.Want("SET k 0;SELECT 2;SET k 1;INCR k;DEL k", "OK OK OK 2 1")
		late.WantNext("[message __keyspace@2__:k set]", "[message __keyspace@2__:k set]", "[message __keyspace@2__:k del]")
		early.Want("", "")
	})
}

func TestRedirectedCacheEndsWithItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, func(_ *clusterkit.Options, o *kvstore.Options) { o.NotifyKeyspaceEvents = "AK" })
		target := w.RawRedis()
		reader := w.RawRedis()
		reader.Want("CONFIG GET notify-keyspace-events", "[notify-keyspace-events AK]")
		id := target.Do(rawredis.Steps("CLIENT ID"))[0].Text
		target.Want("SUBSCRIBE __redis__:invalidate", "[subscribe __redis__:invalidate 1]")
		reader.Want("CLIENT TRACKING ON REDIRECT "+id+";GET k", "OK -1")
		w.RawRedis().Want("SET k 1", "OK")
		target.WantNext("[message __redis__:invalidate [k]]")
		reader.Socket.Close()
		target.WantNext("[message __redis__:invalidate -1]")

		reader = w.RawRedis()
		reader.Do(rawredis.Steps("HELLO 3;CLIENT TRACKING ON REDIRECT " + id + ";GET k"))
		target.Do(rawredis.Steps("QUIT"))
		target.WantEnd(time.Second)
		w.RawRedis().Want("SET k 2", "OK")
		reader.WantNext("[tracking-redir-broken " + id + "]")
	})
}
