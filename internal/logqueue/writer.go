package logqueue

import (
	"context"
	"io"
	"log/slog"
	"math"
	"time"
)

// Writer returns a writer whose texts reach w unchanged through the queue. Each write counts as
// one line, and never fails.
func (q *Queue) Writer(w io.Writer) io.Writer {
	return writer{q.handler(verbatim{Handler: slog.NewTextHandler(w, nil), w: w})}
}

// levelVerbatim marks a record whose message is the text of a write.
const levelVerbatim slog.Level = math.MinInt

type writer struct{ to *handler }

func (w writer) Write(p []byte) (int, error) {
	return len(p), w.to.Handle(context.Background(), slog.NewRecord(time.Now(), levelVerbatim, string(p), 0))
}

// verbatim writes the texts of a writer. The embedded handler formats the reports of gaps.
type verbatim struct {
	slog.Handler
	w io.Writer
}

func (v verbatim) Handle(ctx context.Context, r slog.Record) error {
	if r.Level != levelVerbatim {
		return v.Handler.Handle(ctx, r)
	}
	_, err := io.WriteString(v.w, r.Message)
	return err
}
