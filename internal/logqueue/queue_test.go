package logqueue

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// reader is the other end of a log. It stalls until resume is called.
type reader struct {
	resumed chan struct{}
	// delay is the time that each write takes.
	delay time.Duration

	mu     sync.Mutex
	text   bytes.Buffer
	broken bool
}

func newReader() *reader { return &reader{resumed: make(chan struct{})} }

func (r *reader) resume() { close(r.resumed) }

func (r *reader) Write(p []byte) (int, error) {
	<-r.resumed
	<-time.After(r.delay)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.broken {
		return 0, io.ErrClosedPipe
	}
	return r.text.Write(p)
}

func (r *reader) setBroken(broken bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = broken
}

func (r *reader) lines() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Split(strings.TrimSpace(r.text.String()), "\n")
}

// stalled returns a logger whose reader has stalled in the line "first".
func stalled(options *slog.HandlerOptions) (*Queue, *slog.Logger, *reader) {
	q := New()
	r := newReader()
	logger := q.Logger(slog.New(slog.NewTextHandler(r, options)))
	logger.Error("first")
	synctest.Wait()
	return q, logger, r
}

func wantSuffix(t *testing.T, line, suffix string) {
	t.Helper()
	if !strings.HasSuffix(line, suffix) {
		t.Errorf("the line %.200q does not end with %q", line, suffix)
	}
}

func TestStalledLogKeepsTheNewestLinesAndReportsTheOthers(t *testing.T) {
	for _, tc := range []struct {
		name        string
		lines, size int
		kept        int
	}{
		{"many lines", maxLines + 7, 1, maxLines},
		{"long lines", 20, maxBytes / 4, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q, logger, r := stalled(&slog.HandlerOptions{Level: slog.LevelError})
				for i := range tc.lines {
					logger.Error("line", "text", strings.Repeat("x", tc.size), "i", i)
				}
				dropped := tc.lines - tc.kept
				if got := q.Dropped(); got != uint64(dropped) {
					t.Errorf("%d lines were dropped, want %d", got, dropped)
				}
				r.resume()
				q.Close()
				lines := r.lines()
				if len(lines) != tc.kept+2 {
					t.Fatalf("got %d lines, want %d", len(lines), tc.kept+2)
				}
				wantSuffix(t, lines[1], fmt.Sprint("dropped=", dropped))
				for i, line := range lines[2:] {
					wantSuffix(t, line, fmt.Sprint("i=", dropped+i))
				}
			})
		})
	}
}

func TestLineBeyondTheLimitDisplacesNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		logger.Info("small")
		logger.Info(strings.Repeat("x", maxBytes+1))
		r.resume()
		q.Close()
		wantSuffix(t, r.lines()[1], "dropped=1")
		wantSuffix(t, r.lines()[2], "small")
	})
}

func TestFailedWritesAreReportedWhenTheLogWorksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		r.setBroken(true)
		r.resume()
		logger.Info("lost")
		q.Flush()
		r.setBroken(false)
		fmt.Fprintln(q.Writer(r), "plain text")
		q.Close()
		wantSuffix(t, r.lines()[0], "dropped=2")
		if got := r.lines()[1]; got != "plain text" || q.Dropped() != 2 {
			t.Errorf("got %q after %d dropped lines", got, q.Dropped())
		}
	})
}

type panicking struct{ slog.Handler }

func (panicking) Handle(context.Context, slog.Record) error { panic("a bug") }

func TestHandlerThatPanicsLosesOnlyItsLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		q.Logger(slog.New(panicking{slog.NewTextHandler(io.Discard, nil)})).Info("lost")
		logger.Info("next")
		r.resume()
		q.Close()
		wantSuffix(t, r.lines()[1], "next")
	})
}

type counter struct{ N int }

type countingError struct{ n int }

func (e *countingError) Error() string { return fmt.Sprint("error ", e.n) }

type lazy struct{ n *int }

func (l lazy) LogValue() slog.Value { return slog.IntValue(*l.n) }

// The handlers of slog are the reference: each line is logged with and without the queue.
func TestLateLinesLookAsIfWrittenAtOnce(t *testing.T) {
	options := &slog.HandlerOptions{AddSource: true}
	for name, handler := range map[string]func(io.Writer) slog.Handler{
		"text": func(w io.Writer) slog.Handler { return slog.NewTextHandler(w, options) },
		"JSON": func(w io.Writer) slog.Handler { return slog.NewJSONHandler(w, options) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q, _, r := stalled(nil)
				var want bytes.Buffer
				key, nodes, sizes := []byte("key"), []string{"a", "b"}, map[string]int{"a": 1}
				count, failure := &counter{1}, &countingError{1}
				for _, logger := range []*slog.Logger{slog.New(handler(&want)), q.Logger(slog.New(handler(r)))} {
					logger.With("with", nodes).WithGroup("g").Info("line", "key", key, "sizes", sizes, "count", count, "error", failure,
						"lazy", lazy{&count.N}, slog.Group("inner", "nodes", nodes), "nil", nil, "nil error", (*countingError)(nil),
						"level", slog.LevelWarn, "mode", fs.ModeDir, "addr", netip.IPv6Loopback())
				}
				key[0] = 'x'
				nodes[0] = "x"
				sizes["x"] = 2
				count.N++
				failure.n++
				<-time.After(time.Minute)
				r.resume()
				q.Close()
				if got := r.lines()[1] + "\n"; got != want.String() {
					t.Errorf("got\n%swant\n%s", got, &want)
				}
			})
		})
	}
}

func TestErrorsKeepTheirCause(t *testing.T) {
	frozen, _ := freezeAny(fmt.Errorf("open: %w", fs.ErrNotExist))
	if err, _ := frozen.(error); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %#v", frozen)
	}
}

func TestLateLineOfTheDefaultLoggerNamesItsTime(t *testing.T) {
	defer log.SetOutput(log.Writer())
	synctest.Test(t, func(t *testing.T) {
		q, _, r := stalled(nil)
		log.SetOutput(r)
		q.Logger(slog.Default()).Info("late")
		logged := time.Now()
		<-time.After(time.Minute)
		r.resume()
		q.Close()
		wantSuffix(t, r.lines()[1], "late logged_at="+logged.Format("2006-01-02T15:04:05.000Z07:00"))
	})
}

func TestCloseWaitsOnlyOnceForAStalledLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		defer r.resume()
		began := time.Now()
		q.Close()
		logger.Info("after Close")
		q.Flush()
		if took := time.Since(began); took != stallTimeout {
			t.Errorf("took %v of fake time, want %v", took, stallTimeout)
		}
	})
}

func TestCloseSkipsToTheLastLinesOfASlowLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		r.delay = 70 * time.Millisecond
		for range 1000 {
			logger.Info("backlog")
		}
		logger.Error("the reason")
		r.resume()
		q.Close()
		lines := r.lines()
		wantSuffix(t, lines[len(lines)-1], `"the reason"`)
		if got := uint64(len(lines)-1) + q.Dropped(); got != 1002 {
			t.Errorf("%d lines were written or dropped, want 1002", got)
		}
	})
}

func TestCallsWaitOnlyAfterTheLastClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, logger, r := stalled(nil)
		r.delay = time.Millisecond
		r.resume()
		Open(logger.With("node", "a")).Close()
		logger.Info("queued")
		if got := len(r.lines()); got != 1 {
			t.Errorf("%d lines are written while the queue is open, want 1", got)
		}
		q.Close()
		logger.Info("at once")
		wantSuffix(t, r.lines()[2], `"at once"`)
	})
}
