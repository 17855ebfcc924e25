package backup

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// After a cut, writes run restFactor times as long as it took, within these bounds.
const (
	restFactor = 9
	minRest    = 100 * time.Millisecond
	maxRest    = 3 * time.Second
)

// pacer takes one cut at a time, and rests between them. So no client can stall writes by
// asking for cuts. Callers that wait together share a cut, so none starves the others.
//
// Invariant: no cut begins before next, and a caller gets only a cut that began after it asked.
type pacer struct {
	// mutex guards the other fields. It is a channel with one slot, so that a caller can stop waiting.
	mutex chan struct{}
	// last is the last cut that has succeeded, and begun is when it began.
	last  api.Cut
	begun time.Time
	// next is when the rest ends.
	next time.Time
}

func newPacer() *pacer { return &pacer{mutex: make(chan struct{}, 1)} }

// do returns the result of a call of take, or of another caller's, that began after do. It calls hold
// right before take, to wait for large requests.
//
// No rest follows a hold that fails, whatever its error. Nothing was paused, and a rest may be longer
// than the hold lasts, so that the next large request would begin.
func (p *pacer) do(ctx context.Context, hold func(context.Context) error, take func() (api.Cut, error)) (api.Cut, error) {
	asked := time.Now()
	select {
	case p.mutex <- struct{}{}:
		defer func() { <-p.mutex }()
	case <-ctx.Done():
		return api.Cut{}, ctx.Err()
	}
	if p.begun.After(asked) {
		return p.last, nil
	}
	if err := sleep.For(ctx, time.Until(p.next)); err != nil {
		return api.Cut{}, err
	}
	if err := hold(ctx); err != nil {
		return api.Cut{}, err
	}
	begun := time.Now()
	c, err := take()
	rest := min(max(minRest, restFactor*time.Since(begun)), maxRest)
	p.next = time.Now().Add(rest)
	if err == nil {
		p.last = c
		p.begun = begun
	}
	return c, err
}
