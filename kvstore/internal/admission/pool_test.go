package admission

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// The controller of these tests has a fast lane of laneBytes, and a slow one of twice that.
const laneBytes = 50

func newController() *Controller { return New(Config{Limits: &limits.Request{Arguments: laneBytes}}) }

type client struct {
	Reservation
	woken  chan struct{}
	closed atomic.Bool
}

func newClient(c *Controller) *client {
	cl := &client{woken: make(chan struct{}, 1)}
	cl.Reservation = c.ForConnection(cl, c.BinaryBuffers)
	return cl
}

func (c *client) Evict() { c.closed.Store(true) }

func (c *client) Wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *client) sleep() bool {
	select {
	case <-c.woken:
	case <-time.After(tick):
	}
	return true
}

// grow waits for some bytes of the pool, and returns how long that took.
func (c *client) grow(bytes int) time.Duration {
	began := time.Now()
	c.AwaitInput(bytes, c.sleep)
	return time.Since(began)
}

const (
	tick = 100 * time.Millisecond
	// steady is a rate between those of the two lanes.
	steady = 400_000
)

// transfer sends some bytes each second, until the time is over or the client is closed.
func (c *client) transfer(perSecond int, lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end) && !c.closed.Load(); {
		c.BeginTransfer()
		<-time.After(tick)
		c.EndTransfer(perSecond / int(time.Second/tick))
	}
}

// Each command is larger than the fast lane, and all are read at the same time.
func TestHalfReadCommandsDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const command = 60
		controller := newController()
		var clients sync.WaitGroup
		for range 20 {
			clients.Go(func() {
				c := newClient(controller)
				for size := 1; size <= command; size++ {
					c.grow(size)
					if pooled := controller.Pooled(); pooled > laneBytes+command {
						t.Errorf("the clients have %d bytes", pooled)
					}
					c.transfer(5<<20, tick)
				}
				c.Release()
				if c.closed.Load() {
					t.Error("a client that keeps sending was closed")
				}
			})
		}
		clients.Wait()
		checkEmpty(t, controller)
	})
}

func checkEmpty(t *testing.T, c *Controller) {
	t.Helper()
	for _, l := range []*lane{c.pool.fast, c.pool.slow, c.pool.forwarded} {
		if l.bytes() != 0 || len(l.holders) > 0 || len(l.waiting) > 0 {
			t.Errorf("a lane has %d bytes of %d holders, and %d waiters", l.bytes(), len(l.holders), len(l.waiting))
		}
	}
	if len(c.turns) > 0 {
		t.Error("a turn is still taken")
	}
}

func TestClientsOfAllSpeedsEndWithinTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const largest = 80
		controller := newController()
		var clients sync.WaitGroup
		for seed := range uint64(100) {
			clients.Go(func() {
				random := rand.New(rand.NewPCG(seed, 0))
				<-time.After(time.Duration(random.IntN(200)) * tick)
				c := newClient(controller)
				defer c.Release()
				rate := []int{0, steady, 5 << 20}[random.IntN(3)]
				for size := 1 + random.IntN(10); size < largest && !c.closed.Load(); size *= 4 {
					c.grow(size)
					c.transfer(rate, time.Duration(random.IntN(20))*tick)
				}
				c.AwaitLarge(largest, c.sleep)
				if err := c.AwaitTurn(t.Context(), time.Hour); err != nil {
					t.Error(err)
				}
				c.HoldResponse(random.IntN(largest))
				if pooled := controller.Pooled(); pooled > 3*laneBytes+2*largest {
					t.Errorf("the clients have %d bytes", pooled)
				}
				c.transfer(rate, 10*time.Second)
				if c.closed.Load() && rate > steady {
					t.Error("a fast client was closed")
				}
			})
		}
		clients.Wait()
		checkEmpty(t, controller)
	})
}

// hog starts a client that holds some bytes, and transfers until it is closed or a time has passed.
func hog(clients *sync.WaitGroup, controller *Controller, bytes, perSecond int) *client {
	c := newClient(controller)
	c.grow(bytes)
	clients.Go(func() {
		c.transfer(perSecond, 5*time.Minute)
		c.Release()
	})
	return c
}

func TestASlowClientIsClosedOnlyIfAnotherWaitsAndTheSlowLaneIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		controller := newController()
		var clients sync.WaitGroup
		defer clients.Wait()
		first := hog(&clients, controller, 3*laneBytes, 1)
		second := hog(&clients, controller, 3*laneBytes, 1)
		other := newClient(controller)
		defer other.Release()
		other.grow(laneBytes)
		<-time.After(time.Minute)
		if first.closed.Load() || second.closed.Load() {
			t.Error("a client was closed while the pool had room")
		}

		waited := other.grow(2 * laneBytes)
		if first.closed.Load() || !second.closed.Load() || waited > 2*tick {
			t.Errorf("the other client has waited for %v", waited)
		}
	})
}

func TestASlowClientWaitsForASteadyOneButNotForAStalledOne(t *testing.T) {
	for perSecond, wantClosed := range map[int]bool{steady: false, 0: true} {
		synctest.Test(t, func(t *testing.T) {
			controller := newController()
			var clients sync.WaitGroup
			first := hog(&clients, controller, 3*laneBytes, perSecond)
			second := newClient(controller)
			second.grow(2 * laneBytes)
			second.transfer(steady, 2*time.Second)
			second.Release()

			third := newClient(controller)
			third.grow(1)
			third.transfer(steady, 2*time.Second)
			third.grow(3 * laneBytes)
			third.Release()
			clients.Wait()
			if first.closed.Load() != wantClosed {
				t.Errorf("at %d bytes a second, closed is %t", perSecond, !wantClosed)
			}
		})
	}
}

func TestAForwardedRequestDoesNotWaitForLocalOnes(t *testing.T) {
	controller := newController()
	newClient(controller).grow(2 * laneBytes)
	c := newClient(controller)
	c.Reservation = controller.ForRequest(c, true)
	if !c.AwaitLarge(2*laneBytes, func() bool { return false }) {
		t.Error("it waits")
	}
}

func TestFullBuffersEvictOnlyAClientThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		controller := New(Config{BinaryBytes: 2 * mib})
		stalled, busy, other := newClient(controller), newClient(controller), newClient(controller)
		stalled.SetBuffered(mib)
		stalled.BeginTransfer()
		busy.SetBuffered(mib)
		if other.MakeRoom(mib) {
			t.Error("a client was evicted before it fell behind")
		}
		<-time.After(fastPace.patience)
		if !other.MakeRoom(mib) || !stalled.closed.Load() || other.MakeRoom(2*mib) {
			t.Error("the stalled client, and only that, should have made room")
		}
		stalled.Release()
		busy.Release()
		if used := controller.BinaryBuffers.Used(); used != 0 {
			t.Errorf("%d bytes stay counted", used)
		}
	})
}
