package pubsub_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// cluster has nodes whose sessions end only when the test says so.
type cluster struct {
	*storetest.Control
	t      *testing.T
	nodes  map[string]*storetest.Node
	caller *route.Caller
}

// startCluster returns a cluster in which each node is the primary of one partition.
func startCluster(t *testing.T, ids ...string) *cluster {
	c := &cluster{Control: storetest.NewControl(t, len(ids), ids...), t: t}
	c.KeepInSync.Store(true)
	c.nodes = storetest.StartEach(t, c.Control, ids, func(p *storetest.Node) {
		p.NewFeature = func(c *core.Core) (feature.Feature, error) {
			return pubsub.New(c, p.Watcher, pubsub.Events{})
		}
	})
	c.caller = &route.Caller{Context: t.Context(), Task: task.New(), Timeout: 2500 * time.Millisecond}
	t.Cleanup(c.caller.Task.Close)
	return c
}

func (c *cluster) broker(id string) *pubsub.Broker {
	return c.nodes[id].Feature.(*pubsub.Broker)
}

func (c *cluster) start(id, channel, payload string) *pubsub.Publication {
	return c.broker(id).Publish(c.caller, pubsub.NewMessage(pubsub.Channel, []byte(channel), []byte(payload)))
}

// publish returns the number of receivers, and the virtual time that it has waited.
func (c *cluster) publish(id, payload string) (int, time.Duration) {
	began := time.Now()
	receivers, err := c.start(id, "news", payload).Wait(c.caller)
	if err != nil {
		c.t.Fatal(err)
	}
	return receivers, time.Since(began)
}

func (c *cluster) announce(id, channel string) {
	c.t.Helper()
	if err := c.broker(id).Announce(c.caller, []byte(channel)); err != nil {
		c.t.Fatal(err)
	}
	c.broker(id).EndRequests(c.caller)
}

// lose reports the unknown outcome of a request that may publish on a channel.
func (c *cluster) lose(id, channel string) {
	c.t.Helper()
	if err := c.broker(id).Announce(c.caller, []byte(channel)); err != nil {
		c.t.Fatal(err)
	}
	c.broker(id).ReportLoss(c.caller)
	c.broker(id).EndRequests(c.caller)
}

type subscriber struct {
	*pubsub.Subscriber
	closed atomic.Bool
}

func (c *cluster) trySubscribe(id, channel string) (*subscriber, error) {
	s := new(subscriber)
	s.Subscriber = c.broker(id).NewSubscriber(pubsub.Conn{Wake: func() {}, Close: func() { s.closed.Store(true) }}, nil)
	kind := pubsub.Channel
	if strings.Contains(channel, "*") {
		kind = pubsub.Pattern
	}
	_, err := s.Subscribe(c.caller, kind, [][]byte{[]byte(channel)})
	if err != nil {
		s.Close()
	}
	return s, err
}

func (c *cluster) subscribe(id, channel string) *subscriber {
	c.t.Helper()
	s, err := c.trySubscribe(id, channel)
	if err != nil {
		c.t.Fatal(err)
	}
	return s
}

func (s *subscriber) payloads() (all []string) {
	for s.Queued() > 0 {
		for _, d := range s.Take(s.Queued()) {
			all = append(all, string(d.Payload))
		}
	}
	return all
}

func TestPublishersWaitOnceForASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b", "c")
		cutOff := c.subscribe("b", "news")
		other := c.subscribe("c", "news")
		c.Network.Cut("a", "b")
		c.Network.Cut("b", "a") // each poll that still arrives would reopen the link
		if receivers, took := c.publish("a", "1"); receivers != 1 || took > 6*time.Second {
			t.Errorf("the first message has %d receivers after %v", receivers, took)
		}
		if receivers, took := c.publish("a", "2"); receivers != 1 || took > 0 {
			t.Errorf("the second message has %d receivers after %v", receivers, took)
		}
		if !cutOff.closed.Load() {
			t.Error("a message is confirmed, and a subscriber without it is still connected")
		}
		if _, err := c.trySubscribe("b", "news"); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a subscription during the cut: %v", err)
		}

		c.Network.Heal()
		again := c.subscribe("b", "news")
		c.publish("a", "3")
		if got := fmt.Sprint(again.payloads(), other.payloads()); got != "[3] [1 2 3]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestANodeThatReturnsSendsToNodesThatWereQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b")
		c.publish("b", "unheard")
		c.Depose("b")
		s := c.subscribe("a", "news")
		c.Network.ClosePorts("b") // so that a cannot ask for messages
		c.OpenSession("b", c.nodes["b"].Addr, c.nodes["b"].Cluster.Session.Add(1))
		if receivers, _ := c.publish("b", "back"); receivers != 1 || !slices.Equal(s.payloads(), []string{"back"}) {
			t.Errorf("%d receivers, disconnected: %t", receivers, s.closed.Load())
		}
	})
}

func TestOnlyAnnouncedChannelsLoseTheirSubscribers(t *testing.T) {
	for cause, happen := range map[string]func(*cluster){
		"death":           func(c *cluster) { c.Depose("b") },
		"unknown outcome": func(c *cluster) { c.lose("b", "results:2") },
	} {
		t.Run(cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, "a", "b")
				c.subscribe("a", "first")
				c.announce("b", "expired")
				<-time.After(2 * time.Minute)
				concerned := map[string]bool{"results:7": true, "res*": true, "*": true, "results:*": true, "res": false, "control*": false, "expired": false}
				subscribers := map[string]*subscriber{}
				for name := range concerned {
					subscribers[name] = c.subscribe("a", name)
				}
				c.announce("b", "results:1")
				c.publish("b", "to any channel")
				happen(c)
				<-time.After(10 * time.Second)
				for name, s := range subscribers {
					if s.closed.Load() != concerned[name] {
						t.Errorf("the subscriber of %s is disconnected: %t", name, s.closed.Load())
					}
				}
			})
		})
	}
}

// The other node keeps its subscribers, because it knows of no loss.
func TestADyingNodeConfirmsNoMessageThatItCannotPassOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b")
		s := c.subscribe("a", "news")
		c.Network.Cut("b", "a")
		unsent := c.start("b", "news", "last")
		c.nodes["b"].Cluster.LeaseExpired.Store(true)
		c.Depose("b")
		if _, err := unsent.Wait(c.caller); !errors.Is(err, api.ErrOutcomeUnknown) {
			t.Errorf("the message has the error %v", err)
		}
		if err := c.broker("b").Announce(c.caller, []byte("news")); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("an announcement has the error %v", err)
		}
		if s.closed.Load() {
			t.Error("the subscriber is disconnected")
		}
	})
}

func TestANodeNeedsALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a")
		s := c.subscribe("a", "news")
		c.nodes["a"].Cluster.LeaseExpired.Store(true)
		if err := c.broker("a").AwaitAvailable(c.caller); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("without a lease: %v", err)
		}
		await.True(t, "the end of the subscriber", s.closed.Load)
	})
}

func TestMemoryIsBounded(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b")
		large := make([]byte, 1<<20-1)
		publish := func(id, channel string, count int) (last *pubsub.Publication) {
			for range count {
				last = c.broker(id).Publish(c.caller, &pubsub.Message{Channel: []byte(channel), Payload: large})
			}
			return last
		}

		// Each queue is below its own limit. The longest gives way, and shared messages count once.
		var subscribers []*subscriber
		for i, count := range []int{25, 30, 25, 25, 25} {
			subscribers = append(subscribers, c.subscribe("a", fmt.Sprint(i)))
			if i == 0 {
				subscribers = append(subscribers, c.subscribe("a", "0"))
			}
			c.publish("a", "makes the link quiet")
			publish("a", fmt.Sprint(i), count)
		}
		for i, s := range subscribers {
			if s.closed.Load() != (i == 2) {
				t.Errorf("subscriber %d is disconnected: %t", i, s.closed.Load())
			}
			s.Close()
		}
		if queued := c.nodes["a"].Metric("kvstore_pubsub_queued_bytes", ""); queued != 0 {
			t.Errorf("%v bytes remain", queued)
		}

		// A link that overflows is broken at once.
		remote := c.subscribe("b", "news")
		c.Network.Stall("a", "b", time.Second)
		if _, err := publish("a", "other", 70).Wait(c.caller); err != nil {
			t.Error(err)
		}
		if broken := c.nodes["a"].Metric("kvstore_pubsub_broken_links_total", ""); broken != 1 {
			t.Errorf("%v links have broken", broken)
		}
		await.True(t, "the end of the subscriber", remote.closed.Load)

		s := c.subscribe("a", "news")
		names := slices.Repeat([][]byte{large[:api.MaxKeyBytes]}, 10_000)
		if _, err := s.Subscribe(c.caller, pubsub.Pattern, names); !errors.Is(err, api.ErrTooLarge) {
			t.Errorf("40 MB of patterns: %v", err)
		}
	})
}

// witness is a subscriber that knows which message of each node comes next.
type witness struct {
	*subscriber
	next map[string]int
}

// check reads the messages. They may begin with earlier ones that were still on their way.
func (w witness) check(t *testing.T) {
	for _, payload := range w.payloads() {
		var node string
		var number int
		_, _ = fmt.Sscan(payload, &node, &number)
		if number > w.next[node] {
			t.Fatalf("a subscriber got %s, and has missed number %d", payload, w.next[node])
		}
		w.next[node] = max(w.next[node], number+1)
	}
}

func TestNoSubscriberSurvivesAGap(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed > 0 {
				need.Time(t)
			}
			synctest.Test(t, func(t *testing.T) { runFaults(t, rand.New(rand.NewPCG(seed, 49))) })
		})
	}
}

func runFaults(t *testing.T, random *rand.Rand) {
	ids := []string{"a", "b", "c"}
	c := startCluster(t, ids...)
	published := map[string]int{}
	var witnesses []witness
	for range 600 {
		id := ids[random.IntN(len(ids))]
		other := ids[random.IntN(len(ids))]
		node := c.nodes[id]
		switch dice := random.IntN(100); {
		case dice < 2 && id != other:
			c.Network.Cut(id, other)
		case dice < 6 && id != other:
			c.Network.Stall(id, other, time.Duration(random.IntN(3000))*time.Millisecond)
		case dice < 7:
			node.Cluster.LeaseExpired.Store(true)
			c.Update(func(m *clusterkit.Map) { m.Node(id).Alive = false })
		case dice < 20:
			c.repair()
		case dice < 30:
			if s, err := c.trySubscribe(id, "news"); err == nil {
				witnesses = append(witnesses, witness{s, maps.Clone(published)})
			}
		case c.broker(id).Available() == nil:
			p := c.start(id, "news", fmt.Sprint(id, " ", published[id]))
			published[id]++
			if dice < 60 {
				_, _ = p.Wait(c.caller) // the node returns later, and reports its losses
			}
		}
		for _, w := range witnesses {
			w.check(t)
		}
	}

	c.repair()
	await.True(t, "all messages or the end of each subscriber", func() bool {
		return !slices.ContainsFunc(witnesses, func(w witness) bool {
			w.check(t)
			return !w.closed.Load() && !maps.Equal(w.next, published)
		})
	})
	if delivered := c.nodes["a"].Metric("kvstore_pubsub_delivered_total", ""); delivered < 100 {
		t.Errorf("only %v messages were delivered", delivered)
	}
}

// repair heals the network, and gives each dead node a new session.
func (c *cluster) repair() {
	c.Network.Heal()
	m, _ := c.Current()
	for id, node := range c.nodes {
		if !m.Node(id).Alive {
			c.OpenSession(id, node.Addr, node.Cluster.Session.Add(1))
			node.Cluster.LeaseExpired.Store(false)
		}
	}
}

func TestEventsHaveTheLettersOfRedis(t *testing.T) {
	for text, want := range map[string]string{"": "", "KEA": "AKE", "Ex": "xE", "Egx": "gxE", "K$$h": "$hK", "Edtexzhsl$g": "AE"} {
		if events, err := pubsub.ParseEvents(text); err != nil || events.String() != want {
			t.Errorf("%q: got %q, %v", text, events, err)
		}
	}
	for _, text := range []string{"Kh", "KAm", "En", "K E", "k"} {
		if _, err := pubsub.ParseEvents(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
