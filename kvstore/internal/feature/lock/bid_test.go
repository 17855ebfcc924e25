package lock_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestMain(m *testing.M) { storetest.Main(m) }

const (
	job = "job"
	// hop is the delay of each link. A bid for a free lock takes four of them, and some writes of logs.
	hop  = 10 * time.Millisecond
	hour = int64(time.Hour / time.Millisecond)
)

// cluster has the nodes a, b and c, and one partition whose primary is a.
type cluster struct {
	*storetest.Control
	t     *testing.T
	nodes map[string]*storetest.Node
	// token is that of the last holder.
	token uint64
}

// inCluster runs a story on a cluster in which the lock was held through b, and is free again.
func inCluster(t *testing.T, story func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ids := []string{"a", "b", "c"}
		control := storetest.NewControl(t, 1, ids...)
		open := func(c *core.Core) (*lock.Locks, error) { return lock.New(c, nil), nil }
		c := &cluster{Control: control, t: t, nodes: storetest.StartWith(t, control, open, ids...)}
		for _, from := range ids {
			for _, to := range ids {
				if from != to {
					c.Network.SetDelay(from, to, hop)
				}
			}
		}
		c.release(c.mustAcquire("b", lock.Claim{Wait: time.Minute}))
		story(c)
	})
}

func (c *cluster) locks(id string) *lock.Locks {
	locks, _ := c.nodes[id].Feature.(*lock.Locks)
	return locks
}

type result struct {
	lock api.Lock
	err  error
	at   time.Time
}

// begin asks for the lock in the background, for an hour unless the claim has a time to live.
func (c *cluster) begin(ctx context.Context, id string, claim lock.Claim) <-chan result {
	claim.Name = job
	if claim.TTL == 0 {
		claim.TTL = hour
	}
	locks := c.locks(id)
	done := make(chan result, 1)
	go func() {
		held, err := locks.Acquire(ctx, claim)
		done <- result{held, err, time.Now()}
	}()
	return done
}

func (c *cluster) mustAcquire(id string, claim lock.Claim) api.Lock {
	c.t.Helper()
	return c.mustHold(<-c.begin(c.t.Context(), id, claim))
}

// mustHold checks that a result is the lock that the cluster has stored, and claims no more time.
func (c *cluster) mustHold(r result) api.Lock {
	c.t.Helper()
	if r.err != nil {
		c.t.Fatal(r.err)
	}
	stored, err := c.locks("b").Get(c.t.Context(), job)
	// The clock of a new primary can be ahead by the delay of a link.
	atMost := stored.TTL + (time.Since(r.at) + hop).Milliseconds()
	if err != nil || stored.Token != r.lock.Token || r.lock.TTL > atMost {
		c.t.Fatalf("the client has %+v, and the cluster %+v, %v", r.lock, stored, err)
	}
	return r.lock
}

// release releases a lock, and checks that its token is above that of the last holder.
func (c *cluster) release(held api.Lock) {
	c.t.Helper()
	if held.Token <= c.token {
		c.t.Errorf("the token %d follows %d", held.Token, c.token)
	}
	c.token = held.Token
	if err := c.locks("b").Release(c.t.Context(), job, held.Token, nil); err != nil {
		c.t.Fatal(err)
	}
}

// atEachMoment runs a story for a try and for a waiter, and for each step of a bid.
func atEachMoment(t *testing.T, story func(c *cluster, claim lock.Claim, moment time.Duration)) {
	for kind, claim := range map[string]lock.Claim{"try": {}, "wait": {Wait: time.Minute}} {
		for moment := hop / 2; moment < 4*hop; moment += hop {
			t.Run(fmt.Sprint(kind, " after ", moment), func(t *testing.T) {
				inCluster(t, func(c *cluster) { story(c, claim, moment) })
			})
		}
	}
}

func TestBidGetsItsLockAlthoughThePrimaryFails(t *testing.T) {
	atEachMoment(t, func(c *cluster, claim lock.Claim, moment time.Duration) {
		done := c.begin(c.t.Context(), "c", claim)
		<-time.After(moment)
		c.Network.SetPaused("a", true)
		<-time.After(time.Second)
		c.nodes["a"].Kill()
		c.Depose("a")
		c.release(c.mustHold(<-done))
	})
}

func TestLockOfADisconnectedClientIsReleased(t *testing.T) {
	atEachMoment(t, func(c *cluster, claim lock.Claim, moment time.Duration) {
		ctx, disconnect := context.WithCancel(c.t.Context())
		done := c.begin(ctx, "b", claim)
		<-time.After(moment)
		disconnect()
		if r := <-done; r.err == nil {
			c.t.Fatalf("the client has %+v", r.lock)
		}
		c.release(c.mustAcquire("b", lock.Claim{}))
	})
}

func TestDisconnectedAttemptLeavesTheLockToItsRepetition(t *testing.T) {
	inCluster(t, func(c *cluster) {
		claim := lock.Claim{ID: &api.RequestID{Client: "client"}}
		ctx, disconnect := context.WithCancel(c.t.Context())
		first := c.begin(ctx, "b", claim)
		<-time.After(2 * hop) // the entries are on their way
		c.Network.SetPaused("b", true)
		disconnect()
		repetition := <-c.begin(c.t.Context(), "a", claim)
		c.Network.SetPaused("b", false)
		if r := <-first; !errors.Is(r.err, api.ErrUnavailable) {
			c.t.Errorf("the first attempt ends with %+v, %v", r.lock, r.err)
		}
		c.mustHold(repetition)
	})
}

func TestBidWithoutAnAnswerHasAnUnknownOutcome(t *testing.T) {
	inCluster(t, func(c *cluster) {
		claim := lock.Claim{ID: &api.RequestID{Client: "client"}}
		done := c.begin(c.t.Context(), "b", claim)
		<-time.After(2 * hop) // the entries are on their way
		c.nodes["a"].Kill()
		if r := <-done; !errors.Is(r.err, api.ErrOutcomeUnknown) {
			c.t.Fatalf("without a primary, the client gets %+v, %v", r.lock, r.err)
		}
		c.Depose("a")
		c.release(c.mustAcquire("c", claim))
	})
}

func TestWaiterInDoubtOutlastsALongFailover(t *testing.T) {
	inCluster(t, func(c *cluster) {
		done := c.begin(c.t.Context(), "b", lock.Claim{Wait: time.Hour, TTL: kvwire.DefaultLockTTL})
		<-time.After(2 * hop)
		c.nodes["a"].Kill()
		<-time.After(25 * time.Second) // a lock that the bid has got expires
		c.Depose("a")
		c.release(c.mustHold(<-done))
	})
}
