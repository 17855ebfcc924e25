package logqueue

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Logger returns a logger that writes to log through the queue. It returns log itself if that
// has a queue already.
func (q *Queue) Logger(log *slog.Logger) *slog.Logger {
	if Of(log) != nil {
		return log
	}
	return slog.New(q.handler(log.Handler()))
}

// handler is the [slog.Handler] in front of the queue.
type handler struct {
	queue *Queue
	// root is the handler of the application. Only its method Enabled runs on the goroutine of
	// the caller.
	root slog.Handler
	// target returns root with the attributes and groups of this handler. Only the writing
	// goroutine calls it, because some handlers take the lock of their output in WithAttrs.
	target func() slog.Handler
}

func (q *Queue) handler(root slog.Handler) *handler {
	return &handler{queue: q, root: root, target: func() slog.Handler { return root }}
}

func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.root.Enabled(ctx, level)
}

func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	attrs, size := freezeAll(slices.Collect(r.Attrs))
	frozen := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	frozen.AddAttrs(attrs...)
	h.queue.add(line{to: h, ctx: context.WithoutCancel(ctx), record: frozen, size: len(r.Message) + size})
	return nil
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	frozen, _ := freezeAll(attrs)
	return h.derive(func() slog.Handler { return h.target().WithAttrs(frozen) })
}

func (h *handler) WithGroup(name string) slog.Handler {
	return h.derive(func() slog.Handler { return h.target().WithGroup(name) })
}

func (h *handler) derive(target func() slog.Handler) *handler {
	return &handler{queue: h.queue, root: h.root, target: sync.OnceValue(target)}
}

// write passes a record to the handler of the application.
func (h *handler) write(ctx context.Context, r slog.Record) error {
	target := h.target()
	if !target.Enabled(ctx, r.Level) && h.root.Enabled(ctx, r.Level) {
		return nil // the handler filters by attribute
	}
	if time.Since(r.Time) > stallTimeout && ignoresTime(target) {
		r.AddAttrs(slog.Time("logged_at", r.Time))
	}
	return target.Handle(ctx, r)
}

// ignoresTime reports whether h is the built-in handler of [slog.Default]. That one prints the
// time of the write instead of the time of the record.
func ignoresTime(h slog.Handler) bool { return fmt.Sprintf("%T", h) == "*slog.defaultHandler" }
