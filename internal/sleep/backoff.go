package sleep

import "time"

// Backoff describes a delay that begins at Min and doubles up to Max. It has no state, so all
// callers can share one value:
//
//	for delay := backoff.Min; !try(); delay = backoff.Next(delay) {
//		if err := sleep.For(ctx, delay); err != nil {
//			return err
//		}
//	}
type Backoff struct {
	Min, Max time.Duration
}

// Next returns the delay that follows last. The delay after zero is Min.
func (b Backoff) Next(last time.Duration) time.Duration {
	return min(max(2*last, b.Min), b.Max)
}

// Doubled returns the delay after n doublings, for a caller that counts its failures. It returns
// Min if n is not positive.
func (b Backoff) Doubled(n int) time.Duration {
	delay := b.Min
	for ; n > 0 && delay < b.Max; n-- {
		delay = b.Next(delay)
	}
	return delay
}
