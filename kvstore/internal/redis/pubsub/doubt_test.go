package pubsub_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// keyIn returns a key of a partition.
func (c *cluster) keyIn(partition int) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if p, _ := c.nodes["a"].Cluster.PartitionIndex([]byte(key)); p == partition {
			return key
		}
	}
}

// beginWrite starts a request that sets some keys, and would then publish on "news". The channel gets its error.
func (c *cluster) beginWrite(id string, keys ...string) <-chan error {
	caller := &route.Caller{Context: c.t.Context(), Task: task.New(), Timeout: 2500 * time.Millisecond}
	if err := c.broker(id).Announce(caller, []byte("news")); err != nil {
		c.t.Fatal(err)
	}
	var request message.Request
	for _, key := range keys {
		request.Commands = append(request.Commands, message.Args{[]byte("set"), []byte(key), []byte("v")})
	}
	ended := make(chan error, 1)
	go func() {
		defer caller.Task.Close()
		_, err := c.nodes[id].Router.Do(caller, request)
		if errors.Is(err, api.ErrOutcomeUnknown) {
			c.broker(id).ReportLoss(caller)
		}
		c.broker(id).EndRequests(caller)
		ended <- err
	}()
	<-time.After(10 * time.Millisecond) // it gets as far as it can
	return ended
}

func (c *cluster) dropFromInSync(id string, partitions ...int) {
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		if !slices.Contains(partitions, p.Index) {
			return false
		}
		p.InSync = slices.DeleteFunc(slices.Clone(p.InSync), func(m clusterkit.Member) bool { return m.Node == id })
		return true
	})
}

// serveAll returns when all partitions take writes.
func (c *cluster) serveAll() {
	for partition := range len(c.nodes) {
		c.nodes["a"].Delete(c.keyIn(partition))
	}
	for _, node := range c.nodes { // it opens the streams
		node.WantAbsent(c.keyIn(0))
	}
}

func TestSubscribersEndAgainIfAPartitionHasWaitedForTheDeadNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b", "c")
		c.serveAll()
		first := c.subscribe("c", "news")
		unrelated := c.subscribe("c", "control")
		key := c.keyIn(0)
		c.Network.Stall("a", "b", time.Hour)
		c.beginWrite("b", key)
		c.nodes["b"].Kill()
		c.Depose("b")
		c.dropFromInSync("b", 1, 2) // only partition 0 goes on waiting
		await.True(t, "the end of the first subscriber", first.closed.Load)

		<-time.After(5 * time.Second) // the other partitions pass the fence
		second := c.subscribe("c", "news")
		<-time.After(10 * time.Second)
		if second.closed.Load() {
			t.Fatal("the second subscriber has ended before any write could commit")
		}
		c.nodes["a"].WantAbsent(key)
		c.KeepInSync.Store(false)
		await.True(t, "the end of the second subscriber", second.closed.Load)
		c.nodes["a"].Want(key, "v")
		if unrelated.closed.Load() {
			t.Error("the subscriber of another channel is disconnected")
		}
	})
}

// The subscriber is accepted, and stays connected. So the request must never commit.
func TestTheRequestOfADeadNodeEntersNoLogAfterTheFence(t *testing.T) {
	for name, partitions := range map[string][]int{"one partition": {0}, "transaction": {0, 2}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, "a", "b", "c")
				c.serveAll()
				var keys []string
				for _, partition := range partitions {
					keys = append(keys, c.keyIn(partition))
				}
				release := c.nodes["a"].Latch(0, keys[0])
				c.beginWrite("b", keys...)
				c.nodes["b"].Kill()
				c.Depose("b")
				c.dropFromInSync("b", 0, 1, 2)

				s := c.subscribe("c", "news")
				release()
				<-time.After(5 * time.Second)
				for _, key := range keys {
					c.nodes["c"].WantAbsent(key)
				}
				if s.closed.Load() {
					t.Error("the subscriber is disconnected")
				}
			})
		})
	}
}

func TestARequestThatArrivesAfterItsUnknownOutcomeEntersNoLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b", "c")
		c.serveAll()
		first := c.subscribe("c", "news")
		key := c.keyIn(0)
		c.Network.Stall("b", "a", 3*time.Second)
		if err := <-c.beginWrite("b", key); !errors.Is(err, api.ErrOutcomeUnknown) || !first.closed.Load() {
			t.Fatalf("the error is %v, and the subscriber is disconnected: %t", err, first.closed.Load())
		}

		second := c.subscribe("c", "news")
		<-time.After(5 * time.Second)
		c.nodes["c"].WantAbsent(key)
		if second.closed.Load() {
			t.Error("the second subscriber is disconnected")
		}
	})
}

func TestARevocationOnlyDelaysTheRequestsOfOtherClients(t *testing.T) {
	for _, sender := range []string{"a", "b"} {
		t.Run("from "+sender, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, "a", "b")
				c.serveAll()
				key := c.keyIn(0)
				release := c.nodes["a"].Latch(0, key)
				ended := c.beginWrite(sender, key)
				c.lose(sender, "other")
				c.subscribe("a", "other") // it waits for the fence
				release()
				if err := <-ended; err != nil {
					t.Error(err)
				}
				c.nodes["a"].Want(key, "v")
			})
		})
	}
}

func TestAChannelStaysAnnouncedWhileItsRequestRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, "a", "b")
		s := c.subscribe("a", "news")
		if err := c.broker("b").Announce(c.caller, []byte("news")); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		c.Depose("b")
		await.True(t, "the end of the subscriber", s.closed.Load)
	})
}
