package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/logqueue"
)

// outputs keeps the readers of stdout and stderr from holding up or ending the node. Each has
// its own queue, because one may stall without the other.
type outputs struct {
	stdout, stderr           io.Writer
	stdoutQueue, stderrQueue *logqueue.Queue
	// format applies to both outputs. Subcommands leave it at logText, because they are no node.
	format logFormat
}

func newOutputs(stdout, stderr io.Writer) *outputs {
	return &outputs{stdout: stdout, stderr: stderr, stdoutQueue: logqueue.New(), stderrQueue: logqueue.New(), format: logText}
}

// logger returns the logger of the node. The library adds no second queue to it.
func (o *outputs) logger(level slog.Leveler) *slog.Logger {
	return o.stderrQueue.Logger(slog.New(o.format.handler(o.stderr, level)))
}

func (o *outputs) queuedStdout() io.Writer {
	return o.messages(o.stdoutQueue, o.stdout, slog.LevelInfo)
}

// messages returns a writer for plain messages, which LOG_LEVEL does not filter. With JSON logs,
// each write becomes a record of the given level.
func (o *outputs) messages(queue *logqueue.Queue, w io.Writer, level slog.Level) io.Writer {
	if o.format == logText {
		return queue.Writer(w)
	}
	return recordWriter{log: queue.Logger(slog.New(o.format.handler(w, level))), level: level}
}

// recordWriter logs each write as the message of one record.
type recordWriter struct {
	log   *slog.Logger
	level slog.Level
}

func (r recordWriter) Write(p []byte) (int, error) {
	r.log.Log(context.Background(), r.level, strings.TrimSpace(string(p)))
	return len(p), nil
}

// captureStandardLog queues the lines of package log, which net/http and Badger use.
func (o *outputs) captureStandardLog() (restore func()) {
	writer, flags := log.Writer(), log.Flags()
	log.SetOutput(standardLog{o})
	if o.format == logJSON {
		log.SetFlags(0) // the record has the time
	}
	return func() {
		log.SetOutput(writer)
		log.SetFlags(flags)
	}
}

// standardLog is the output of package log. It waits briefly for each line, because the line may
// be that of log.Fatal.
type standardLog struct{ *outputs }

func (s standardLog) Write(p []byte) (int, error) {
	defer s.stderrQueue.FlushBriefly()
	return s.messages(s.stderrQueue, s.stderr, slog.LevelError).Write(p)
}

// finish prints the error that ends the program, if there is one, and waits for the queued lines.
func (o *outputs) finish(err error) {
	if err != nil {
		fmt.Fprintf(o.messages(o.stderrQueue, o.stderr, slog.LevelError), "kvnode: %s\n", inSettingNames(err.Error()))
	}
	if errors.As(err, new(diskFailure)) {
		o.stderrQueue.FlushBriefly()
		return
	}
	o.stdoutQueue.Close()
	o.stderrQueue.Close()
}
