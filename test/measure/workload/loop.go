package workload

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// offer describes what the clients of a load have sent to the store.
type offer struct {
	timing.Offer
	// served is the time that the clients spent waiting for answers.
	served time.Duration
	// gap is the longest time between two successful writes of one client. It is 0 for an open loop.
	gap time.Duration
}

// send runs the clients until stop is closed. Operations in flight at the end are
// completed, unless ctx ends too.
func (l *load) send(ctx context.Context, stop <-chan struct{}) offer {
	clients := l.newClients()
	senders := make([]timing.Sender, l.Clients)
	for i, c := range clients {
		senders[i] = c.sender(ctx, stop)
	}
	loop := timing.Loop{Rate: l.Rate, Ramp: l.Ramp, End: l.Ramp + l.Warmup + l.Duration, Sleep: l.pause}
	o := offer{Offer: loop.Run(ctx, l.start, stop, senders)}
	for _, c := range clients {
		o.served += c.served
		if l.Rate == 0 {
			o.gap = max(o.gap, c.gap, c.ended.Sub(c.wrote))
		}
	}
	return o
}

// sender returns the sender that executes the operations of the client.
func (c *client) sender(ctx context.Context, stop <-chan struct{}) timing.Sender {
	return func(number uint64, due time.Time) bool {
		if c.wrote.IsZero() {
			c.wrote = time.Now()
		}
		if c.do(ctx, number, due) == target.Failed && c.Rate == 0 {
			timing.Wait(stop, refusedPause)
		}
		c.ended = time.Now()
		return true
	}
}
