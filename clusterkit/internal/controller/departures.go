package controller

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// expireDepartures ends the departures that their nodes do not confirm, during one term of this leader.
func (c *Controller) expireDepartures(ctx context.Context) {
	departures := lease.NewDepartures(c.Map().Config)
	maps := c.Watch(ctx)
	for ctx.Err() == nil {
		m := c.Map()
		if expired, due := departures.Due(m, c.Clock.Now()); due {
			c.confirmForAll(ctx, expired)
			continue
		}
		var check <-chan time.Time
		if delay, pending := departures.NextCheck(c.Clock.Now()); pending {
			check = time.After(delay)
		}
		select {
		case <-ctx.Done():
		case <-maps:
		case <-check:
		}
	}
}

// confirmForAll repeats the command until it is applied, or the term has ended.
func (c *Controller) confirmForAll(ctx context.Context, expired state.ConfirmDepartures) {
	for ctx.Err() == nil {
		if _, err := c.Proposer.Apply(ctx, expired); err == nil {
			return
		}
		_ = sleep.For(ctx, wait.MinRetry)
	}
}
