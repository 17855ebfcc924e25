package pubsub_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
)

func (c *cluster) queuedBytes(id string) int {
	return int(c.nodes[id].Metric("kvstore_pubsub_queued_bytes", ""))
}

func TestSmallMessagesCountOnceForAllSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 20_000
		c := startCluster(t, "a")
		var subscribers []*subscriber
		for range 1000 {
			s := c.subscribe("a", "news")
			if _, err := s.Subscribe(c.caller, pubsub.Pattern, [][]byte{[]byte("n*")}); err != nil {
				t.Fatal(err)
			}
			subscribers = append(subscribers, s)
		}
		for i := range messages {
			if receivers, _ := c.publish("a", fmt.Sprint(i)); receivers != 2*len(subscribers) {
				t.Fatalf("message %d has %d receivers", i, receivers)
			}
		}
		if queued := c.queuedBytes("a"); queued > 300*messages {
			t.Errorf("the messages take %d bytes", queued)
		}
		if got := len(subscribers[0].payloads()); got != 2*messages {
			t.Errorf("a subscriber got %d messages", got)
		}
	})
}

func TestOnlyASubscriberThatReadsNothingEndsInABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a")
		stalled := c.subscribe("a", "news")
		slow := c.subscribe("a", "news")
		large := make([]byte, 1<<20-1)
		for i := range 100 {
			c.broker("a").Publish(c.caller, &pubsub.Message{Channel: []byte("news"), Payload: large})
			if i%10 == 0 {
				slow.Take(1)
			}
		}
		if stalled.closed.Load() {
			t.Error("a subscriber is disconnected before it had time to read")
		}
		<-time.After(2 * time.Second)
		if !stalled.closed.Load() || slow.closed.Load() || slow.Queued() != 90 {
			t.Errorf("disconnected: the stalled one %t, the slow one %t, with %d messages", stalled.closed.Load(), slow.closed.Load(), slow.Queued())
		}
	})
}

// The model has a plain list of the waiting messages for each subscriber.
func TestSharedQueuesAgreeWithAListForEachSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a")
		random := rand.New(rand.NewPCG(1, 2))
		type model struct {
			*subscriber
			channels map[string]bool
			waiting  []string
		}
		newModel := func() *model { return &model{subscriber: c.subscribe("a", "0"), channels: map[string]bool{"0": true}} }
		models := []*model{newModel(), newModel(), newModel(), newModel()}

		for step := range 5000 {
			i := random.IntN(len(models))
			m := models[i]
			channel := fmt.Sprint(random.IntN(3))
			switch dice := random.IntN(100); {
			case dice < 2:
				m.Close()
				models[i] = newModel()
			case dice < 15:
				if _, err := m.Subscribe(c.caller, pubsub.Channel, [][]byte{[]byte(channel)}); err != nil {
					t.Fatal(err)
				}
				m.channels[channel] = true
			case dice < 25:
				m.Unsubscribe(pubsub.Channel, [][]byte{[]byte(channel)})
				m.channels[channel] = false
			case dice < 60:
				c.start("a", channel, fmt.Sprint(step))
				for _, receiver := range models {
					if receiver.channels[channel] {
						receiver.waiting = append(receiver.waiting, fmt.Sprint(step))
					}
				}
			default:
				count := min(random.IntN(6), len(m.waiting))
				var got []string
				for _, d := range m.Take(count) {
					got = append(got, string(d.Payload))
				}
				if !slices.Equal(got, m.waiting[:count]) || m.Queued() != len(m.waiting)-count {
					t.Fatalf("step %d: got %v and %d more, want %d of %v", step, got, m.Queued(), count, m.waiting)
				}
				m.waiting = m.waiting[count:]
			}
		}
		for _, m := range models {
			m.Close()
		}
		if queued := c.queuedBytes("a"); queued != 0 {
			t.Errorf("%d bytes remain", queued)
		}
	})
}
