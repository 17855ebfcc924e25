// Package sleep waits for a time, unless a context ends first.
package sleep

import (
	"context"
	"time"
)

// For waits for the duration, or until the context ends. It returns the error of the context, so
// nil means that the whole time has passed and the caller may continue.
func For(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}

// ForCause is like [For], but returns the cause of the context's end: see [context.Cause].
func ForCause(ctx context.Context, d time.Duration) error {
	if For(ctx, d) != nil {
		return context.Cause(ctx)
	}
	return nil
}
