package pool

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type client struct {
	Share
	woken  chan struct{}
	closed atomic.Bool
}

func newClient(p *Pool) *client {
	c := &client{woken: make(chan struct{}, 1)}
	c.Share = p.NewShare(c)
	return c
}

func (c *client) Evict() { c.closed.Store(true) }

func (c *client) Wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *client) grow(bytes int) {
	c.Await(bytes, func() bool {
		select {
		case <-c.woken:
		case <-time.After(100 * time.Millisecond):
		}
		return true
	})
}

// transfer sends some bytes each second, until the time is over or the client is closed.
func (c *client) transfer(perSecond int, lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end) && !c.closed.Load(); {
		c.BeginTransfer()
		<-time.After(time.Second)
		c.EndTransfer(perSecond)
	}
}

// Each command is larger than the whole pool, and all are read at the same time.
func TestHalfReadCommandsDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, command = 50, 60
		p := New(limit)
		var clients sync.WaitGroup
		for range 20 {
			clients.Go(func() {
				c := newClient(p)
				for size := 1; size <= command; size++ {
					c.grow(size)
					if p.Bytes() > limit+command {
						t.Errorf("the shares have %d bytes", p.Bytes())
					}
					c.transfer(minRate, time.Second)
				}
				c.Set(0)
				if c.closed.Load() {
					t.Error("a client that keeps sending was closed")
				}
			})
		}
		clients.Wait()
		if p.Bytes() != 0 || len(p.holders) > 0 {
			t.Errorf("%d bytes of %d shares are left", p.Bytes(), len(p.holders))
		}
	})
}

func TestASlowClientIsClosedOnlyIfAnotherWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(10)
		slow, other := newClient(p), newClient(p)
		slow.grow(20)
		var sending sync.WaitGroup
		sending.Go(func() {
			slow.transfer(1, time.Hour)
			slow.Set(0)
		})
		other.grow(10)
		<-time.After(time.Minute)
		if slow.closed.Load() {
			t.Error("the client was closed while the pool had room")
		}

		began := time.Now()
		other.grow(20)
		if !slow.closed.Load() || time.Since(began) > Patience {
			t.Errorf("the other client has waited for %v", time.Since(began))
		}
		sending.Wait()
	})
}
