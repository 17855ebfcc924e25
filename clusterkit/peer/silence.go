package peer

import (
	"context"
	"io"
	"time"
)

// silenceTimer ends a call when the other node has sent nothing for some time: see [Endpoint.LongAnswer].
type silenceTimer struct {
	timer   *time.Timer
	timeout time.Duration
	cancel  context.CancelCauseFunc
}

// untilSilent returns the context of a call, and the timer that ends it. The caller must stop the timer.
func untilSilent(ctx context.Context, timeout time.Duration) (context.Context, *silenceTimer) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
	return ctx, &silenceTimer{timer: timer, timeout: timeout, cancel: cancel}
}

func (s *silenceTimer) stop() {
	s.timer.Stop()
	s.cancel(nil)
}

// watch returns a body that restarts the timer before each read.
func (s *silenceTimer) watch(body io.ReadCloser) io.ReadCloser { return watchedBody{body, s} }

type watchedBody struct {
	io.ReadCloser
	silence *silenceTimer
}

func (b watchedBody) Read(p []byte) (int, error) {
	b.silence.timer.Reset(b.silence.timeout)
	return b.ReadCloser.Read(p)
}
