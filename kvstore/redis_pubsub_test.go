package kvstore_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// brief returns replies as text. Of an error, only the code counts.
func brief(values []value) string {
	var all []string
	for _, v := range values {
		switch {
		case v.raw[0] == '-':
			all = append(all, strings.Fields(v.text)[0])
		case v.items != nil:
			all = append(all, "["+brief(v.items)+"]")
		default:
			all = append(all, v.text)
		}
	}
	return strings.Join(all, " ")
}

// want sends commands, and compares all that arrives until they are answered. script may be empty.
func (w *wire) want(script, want string) {
	w.t.Helper()
	must(w.t, w.conn.SetDeadline(time.Now().Add(time.Minute)))
	if script != "" {
		w.send(script)
	}
	if got := brief(w.drain()); got != want {
		w.t.Errorf("%.200q:\n got %.400q\nwant %.400q", script, got, want)
	}
}

// wantNext waits for messages, and compares them.
func (w *wire) wantNext(want ...string) {
	w.t.Helper()
	must(w.t, w.conn.SetDeadline(time.Now().Add(time.Minute)))
	for _, message := range want {
		if got := brief([]value{w.readPush()}); got != message {
			w.t.Errorf("got %q, want %q", got, message)
		}
	}
}

// wantEnd checks that the server closes the connection within a time, and sends nothing before.
func (w *wire) wantEnd(within time.Duration) {
	w.t.Helper()
	_ = w.conn.SetDeadline(time.Now().Add(within)) // it may be closed
	if rest, err := io.ReadAll(w.in); len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		w.t.Errorf("the connection has not just ended: got %.200q, %v", rest, err)
	}
}

// subscriber returns a new connection that has subscribed to a channel.
func (w *world) subscriber(channel string) *wire {
	w.t.Helper()
	conn := w.wire()
	conn.want("SUBSCRIBE "+channel, "[subscribe "+channel+" 1]")
	return conn
}

// keyOn returns a key whose primary is this node.
func (w *world) keyOn() string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if p, err := w.ck.GetPartition(key); err == nil && w.ck.IsPrimary(p) {
			return key
		}
	}
}

func TestMessagesReachAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startThree(t)
		publisher := nodes[0].wire()
		publisher.want("PUBLISH news unheard", "0")
		batches := nodes[0].metric("kvstore_pubsub_batches_total")
		publisher.want("PUBLISH news unheard", "0")
		if nodes[0].metric("kvstore_pubsub_batches_total") != batches {
			t.Error("nodes without subscribers go on getting messages")
		}

		var subscribers []*wire
		for i, w := range nodes {
			subscribers = append(subscribers, w.subscriber("news"))
			publisher.want("PUBLISH news hello", fmt.Sprint(i+1))
			for _, s := range subscribers {
				s.want("", "[message news hello]")
			}
		}
		nodes[1].wire().want("PUBSUB NUMSUB news;PUBSUB CHANNELS", "[news 3] [news]")
		if list := nodes[1].wire().do(steps("CLIENT LIST TYPE pubsub"))[0].text; strings.Count(list, "\n") != 1 || !strings.Contains(list, "flags=P db=0 sub=1 psub=0 ssub=0") {
			t.Errorf("CLIENT LIST: %q", list)
		}

		// A pipeline keeps its order, and shares the calls to the other nodes.
		var commands, messages []string
		for i := range 100 {
			commands = append(commands, fmt.Sprintf("MULTI;SET k%d v;PUBLISH news a%[1]d;EXEC;INCR n%[1]d;PUBLISH news b%[1]d", i))
			messages = append(messages, fmt.Sprintf("[message news a%d] [message news b%[1]d]", i))
		}
		batches = nodes[0].metric("kvstore_pubsub_batches_total")
		publisher.want(strings.Join(commands, ";"), strings.TrimSpace(strings.Repeat("OK QUEUED QUEUED [OK 3] 1 3 ", 100)))
		for _, s := range subscribers {
			s.want("", strings.Join(messages, " "))
		}
		if sent := nodes[0].metric("kvstore_pubsub_batches_total") - batches; sent > 100 {
			t.Errorf("200 messages for two nodes have taken %v batches", sent)
		}

		// A message waits for the commit of the writes before it.
		for _, id := range nodes[0].cluster.IDs() {
			nodes[0].cluster.Disk(id).SetDelay(200 * time.Millisecond)
		}
		for i, w := range nodes {
			key := w.keyOn()
			publisher.send(fmt.Sprintf("SET %s %d;PUBLISH news stored", key, i))
			subscribers[0].wantNext("[message news stored]")
			nodes[0].wire().want("GET "+key, fmt.Sprint(i))
			publisher.want("", "OK 3")
		}

		// A transaction that is undone publishes nothing.
		publisher.want("MULTI;PUBLISH news undone;INCR k0;EXEC;MULTI;SUBSCRIBE news;DISCARD", "OK QUEUED QUEUED ERR OK UNSUPPORTED OK")
		subscribers[0].want("", "")
	})
}

func TestScriptsPublishOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startThree(t)
		subscriber := nodes[2].subscriber("news")
		publisher := nodes[0].wire()
		for _, w := range nodes {
			key := w.keyOn()
			for script, want := range map[string]string{
				// It is repeated with a key that it has not declared.
				"redis.call('publish','news',redis.call('incr',ARGV[1]..'undeclared'))": "-1",
				// It is repeated as a long script.
				"redis.call('publish','news',1)for\ti=1,50000\tdo\tend": "-1",
				// Its reply is as deep as a reply can be.
				"redis.call('publish','news',1)return" + strings.Repeat("{", 15) + "1" + strings.Repeat("}", 15): strings.Repeat("[", 15) + "1" + strings.Repeat("]", 15),
			} {
				publisher.want("EVAL "+script+" 1 "+key+" "+key, want)
				subscriber.want("", "[message news 1]")
			}
			publisher.want("EVAL redis.call('publish','news',1)error('undone') 1 "+key, "ERR")
			publisher.want("MULTI;EVAL redis.call('publish','news',1) 1 "+key+";INCRBY k x;EXEC", "OK QUEUED QUEUED ERR")
			publisher.want("EVAL for\ti=1,11000\tdo\tredis.call('publish','news',i)end 1 "+key, "LIMIT")
			subscriber.want("", "")
		}

		body := strings.NewReader(`{"commands":[["EVAL","redis.call('publish','news',1)","0"]]}`)
		if _, answer := nodes[0].send(identity.Login{}, "POST "+api.PathCommands, body); !strings.Contains(answer, "only the scripts of Redis clients can publish") {
			t.Errorf("a script over HTTP: %s", answer)
		}

		// The scripts of a pipeline run as a group, which is evaluated again for their undeclared keys.
		var commands, messages []string
		for i := range 20 {
			commands = append(commands, fmt.Sprintf("EVAL redis.call('publish','news',ARGV[1]..redis.call('incr',ARGV[1])) 1 k%d u%[1]d:;PUBLISH news %[1]d", i))
			messages = append(messages, fmt.Sprintf("[message news u%d:1] [message news %[1]d]", i))
		}
		publisher.want(strings.Join(commands, ";"), strings.TrimSpace(strings.Repeat("-1 1 ", 20)))
		subscriber.want("", strings.Join(messages, " "))

		key := nodes[1].keyOn()
		for _, id := range nodes[0].cluster.IDs() {
			nodes[0].cluster.Disk(id).SetDelay(3 * time.Second)
		}
		publisher.want("EVAL redis.call('set',KEYS[1],1)redis.call('publish','news',1) 1 "+key, "UNKNOWN")
		subscriber.wantEnd(time.Second)
		for _, id := range nodes[0].cluster.IDs() {
			nodes[0].cluster.Disk(id).SetDelay(0)
		}
	})
}

func TestSubscribersEndWhenTheyMayMissMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startThree(t)
		c := nodes[0].cluster
		publisher := nodes[0].wire()

		// The outcome of a transaction is unknown.
		local := nodes[0].subscriber("news")
		remote := nodes[1].subscriber("news")
		key := nodes[0].keyOn()
		for _, id := range c.IDs() {
			c.Disk(id).SetDelay(3 * time.Second)
		}
		publisher.want("MULTI;SET "+key+" v;PUBLISH news unsure;EXEC", "OK QUEUED QUEUED UNKNOWN")
		for _, id := range c.IDs() {
			c.Disk(id).SetDelay(0)
		}
		local.wantEnd(time.Second)
		remote.wantEnd(time.Second)

		// A node is cut off. Its subscriber ends, and it refuses to publish and to subscribe.
		c.WaitHealthy()
		remote = nodes[2].subscriber("news")
		c.Isolate("node-3")
		remote.wantEnd(6 * time.Second)
		nodes[2].wire().want("PUBLISH news alone;MULTI;PUBLISH news alone;EXEC", "CLUSTERDOWN OK QUEUED CLUSTERDOWN")
		refused := nodes[2].wire()
		refused.send("SUBSCRIBE news")
		refused.wantNext("CLUSTERDOWN")
		refused.wantEnd(time.Second)

		// The others go on without it, and their subscribers get its messages when it is back.
		c.WaitFor("the end of its session", func(m *clusterkit.Map) bool { return !m.Node("node-3").Alive }, "node-1", "node-2")
		c.WaitReady("node-1", "node-2")
		remote = nodes[1].subscriber("news")
		began := time.Now()
		publisher.want("PUBLISH news without", "1")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("a dead node has delayed a publisher by %v", took)
		}
		remote.wantNext("[message news without]")
		c.Heal()
		c.WaitReady()
		c.WaitHealthy()
		remote = nodes[1].subscriber("news")
		await.True(t, "a message of the node", func() bool { return brief(nodes[2].wire().do(steps("PUBLISH news back"))) != "CLUSTERDOWN" })
		remote.wantNext("[message news back]")

		// A node dies, perhaps between a commit and its messages.
		nodes[2].wire().want("EVAL redis.call(ARGV[1],'other','') 0 publish", "-1")
		c.Kill("node-3")
		remote.wantEnd(5 * time.Second)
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
				nodes := startCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}})
				c := nodes[0].cluster
				c.WaitHealthy()
				control := nodes[0].subscriber("control")
				nodes[2].wire().want("PUBLISH control before;MULTI;SET k v;PUBLISH results done;EXEC;EVAL redis.call('set','k','w') 0",
					"1 OK QUEUED QUEUED [OK 0] -1")
				inject(c.Cluster, "node-3")
				nodes[1].wire().want("PUBLISH control during", "1")
				<-time.After(10 * time.Second)
				c.Restart("node-3")
				c.WaitHealthy()
				nodes[1].wire().want("PUBLISH control after", "1")
				control.wantNext("[message control before]", "[message control during]", "[message control after]")
			})
		})
	}
}

// Programs subscribe again at once, and then read the keys that the messages are about.
func TestANewSubscriberSeesTheLastWriteOfADeadNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}})
		c := nodes[0].cluster
		survivor, lost := nodes[0], nodes[1]
		if c.Leader() == lost.ck.GetMyNodeID() {
			lost = nodes[2]
		}
		lostID := lost.ck.GetMyNodeID()
		key := survivor.keyOn()
		first := survivor.subscriber("news")
		for _, from := range c.IDs() {
			for _, to := range c.IDs() {
				c.SetDelay(from, to, 5*time.Millisecond)
			}
		}

		c.Disk(lostID).SetDelay(time.Second) // the commit waits for it
		lost.wire().send("MULTI;SET " + key + " v;PUBLISH news written;EXEC")
		<-time.After(200 * time.Millisecond)
		c.PowerOff(lostID)
		first.wantEnd(5 * time.Second)

		second := survivor.subscriber("news")
		survivor.wire().want("GET "+key+";PUBLISH news later", "v 1")
		second.wantNext("[message news later]")
	})
}

func TestSubscribersHaveNoIdleTimeout(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(control *clusterkit.Options, _ *kvstore.Options) {
			if control.Config != nil {
				control.Config.LeaseDuration = time.Minute // few heartbeats
			}
		})
		patient := w.subscriber("quiet")
		former := w.subscriber("quiet")
		former.want("UNSUBSCRIBE", "[unsubscribe quiet 0]")
		former.wantEnd(16 * time.Minute)
		w.wire().want("PUBLISH quiet late", "1")
		patient.wantNext("[message quiet late]")
	})
}

func TestSubscribersMustRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		patient := w.subscriber("quiet")
		publisher := w.wire()
		w.subscriber("loud")
		large := strings.Repeat("x", api.MaxValueBytes)
		publisher.want("PUBLISH loud x"+large+";SUBSCRIBE "+large[:api.MaxKeyBytes+1], "LIMIT LIMIT")
		sent := 0
		for sent < 50 && brief(publisher.do(steps("PUBLISH loud "+large))) == "1" {
			sent++
		}
		if queued := w.metric("kvstore_pubsub_queued_bytes"); sent < 30 || sent == 50 || queued != 0 {
			t.Errorf("a subscriber that does not read got %d large messages, and %v bytes remain", sent, queued)
		}
		patient.want("", "")
	})
}

func TestRightsCoverChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, withToken(identity.NewToken()))
		tokens := map[string]string{}
		logIn := func(name string) *wire {
			conn := newWire(t, w.dialTLS(w.redisAddr))
			conn.want("AUTH "+tokens[name], "OK")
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

		reader.want("PUBLISH a 1;SUBSCRIBE other", "NOPERM [subscribe other 1]")
		app.want("PUBLISH other 1;SPUBLISH other 1;SUBSCRIBE app/a other;SSUBSCRIBE other;PSUBSCRIBE *;PSUBSCRIBE app[/]*", strings.TrimSpace(strings.Repeat("NOPERM ", 6)))
		app.want("MULTI;SET app/k 1;PUBLISH other 1;EXEC;GET app/k", "OK QUEUED NOPERM EXECABORT -1")
		app.want("EVAL redis.call('publish',ARGV[1],1) 0 other;EVAL redis.call('publish',ARGV[1],1) 0 app/a", "NOPERM -1")
		logIn("reader").want("EVAL redis.call('publish','other',1) 0", "NOPERM")
		app.want("PUBSUB CHANNELS;PUBSUB NUMSUB other;CONFIG SET notify-keyspace-events KEA", "0 [other 0] NOPERM")
		id := root.do(steps("CLIENT ID"))[0].text
		app.want("CLIENT TRACKING ON REDIRECT "+id, "ERR")

		// Notifications follow the rights to their keys.
		root.want("CONFIG SET notify-keyspace-events E$", "OK")
		app.want("PSUBSCRIBE app/* __key*", "[psubscribe app/* 1] [psubscribe __key* 2]")
		root.want("PUBLISH app/a 1;PUBLISH __keys 2;SET secret 1;SELECT 1;SET app/elsewhere 1;SELECT 0;SET app/k 1", "1 0 OK OK OK OK OK")
		app.wantNext("[pmessage app/* app/a 1]", "[pmessage __key* __keyevent@0__:set app/k]")

		_, err := w.Users().Change(t.Context(), api.User{Name: "app", Prefixes: []string{"new/"}})
		must(t, err)
		app.wantEnd(time.Second)
		reader.want("", "")
		must(t, w.Users().Delete(t.Context(), "reader"))
		reader.wantEnd(time.Second)

		if got := brief(root.do(steps("RESET;SUBSCRIBE a;PUBLISH a 1;PUBSUB NUMPAT"))); got != "RESET NOAUTH NOAUTH NOAUTH" {
			t.Errorf("after RESET: %s", got)
		}
	})
}

func TestKeyspaceNotifications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startThree(t)
		writer := nodes[0].wire()
		early := nodes[1].subscriber("__keyevent@0__:del")
		expiries := nodes[2].subscriber("__keyevent@0__:expired")
		writer.want("SET off 1;DEL off;CONFIG GET notify-keyspace-events", "OK 1 [notify-keyspace-events ]")
		writer.want("CONFIG SET notify-keyspace-events Eh;CONFIG SET notify-keyspace-events E?", "UNSUPPORTED ERR")

		writer.want("CONFIG SET notify-keyspace-events Egx;SET brief 1 PX 50;SET gone 1;DEL gone", "OK OK OK 1")
		early.wantNext("[message __keyevent@0__:del gone]")
		expiries.wantNext("[message __keyevent@0__:expired brief]")
		nodes[2].wire().want("CONFIG GET notify-keyspace-events", "[notify-keyspace-events gxE]")

		writer.want("CONFIG SET notify-keyspace-events KEA", "OK")
		late := nodes[2].subscriber("__keyspace@2__:k")
		writer.want("SET k 0;SELECT 2;SET k 1;INCR k;DEL k", "OK OK OK 2 1")
		late.wantNext("[message __keyspace@2__:k set]", "[message __keyspace@2__:k set]", "[message __keyspace@2__:k del]")
		early.want("", "")
	})
}

func TestRedirectedCacheEndsWithItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(_ *clusterkit.Options, o *kvstore.Options) { o.NotifyKeyspaceEvents = "AK" })
		target := w.wire()
		reader := w.wire()
		reader.want("CONFIG GET notify-keyspace-events", "[notify-keyspace-events AK]")
		id := target.do(steps("CLIENT ID"))[0].text
		target.want("SUBSCRIBE __redis__:invalidate", "[subscribe __redis__:invalidate 1]")
		reader.want("CLIENT TRACKING ON REDIRECT "+id+";GET k", "OK -1")
		w.wire().want("SET k 1", "OK")
		target.wantNext("[message __redis__:invalidate [k]]")
		reader.conn.Close()
		target.wantNext("[message __redis__:invalidate -1]")

		reader = w.wire()
		reader.do(steps("HELLO 3;CLIENT TRACKING ON REDIRECT " + id + ";GET k"))
		target.do(steps("QUIT"))
		target.wantEnd(time.Second)
		w.wire().want("SET k 2", "OK")
		reader.wantNext("[tracking-redir-broken " + id + "]")
	})
}
