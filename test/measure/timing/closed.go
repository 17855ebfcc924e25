package timing

import (
	"context"
	"time"
)

// This file has the closed loops that record nothing themselves.

// Repeat lets some clients each call step again and again until ctx ends, and then waits for them.
// Clients are numbered from 0.
func Repeat(ctx context.Context, clients int, step func(client int)) {
	repeat(ctx, clients, func(client, _ int) bool {
		step(client)
		return true
	})
}

// Each calls do once for each number from 0 to count-1, from some clients at once. It stops at the
// first error, or when ctx ends, and returns the cause. The context of do ends when Each returns.
func Each(ctx context.Context, clients, count int, do func(ctx context.Context, client, number int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	repeat(ctx, min(clients, count), func(client, number int) bool {
		if number >= count {
			return false
		}
		if err := do(ctx, client, number); err != nil {
			fail(err)
		}
		return true
	})
	return context.Cause(ctx)
}

// InBatches is like [Each], but passes do the numbers from first to before end, at most size at once.
func InBatches(ctx context.Context, clients, count, size int, do func(ctx context.Context, client, first, end int) error) error {
	return Each(ctx, clients, (count+size-1)/size, func(ctx context.Context, client, batch int) error {
		return do(ctx, client, batch*size, min((batch+1)*size, count))
	})
}

func repeat(ctx context.Context, clients int, send func(client, number int) (more bool)) {
	senders := make([]Sender, clients)
	for client := range senders {
		senders[client] = func(number uint64, _ time.Time) bool { return send(client, int(number)) }
	}
	Loop{}.closed(ctx.Done(), senders)
}
