package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"

	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
)

// outputs keeps the readers of stdout and stderr from holding up or ending the node. Each has
// its own queue, because one may stall without the other.
type outputs struct {
	stdout, stderr           io.Writer
	stdoutQueue, stderrQueue *logqueue.Queue
}

func newOutputs(stdout, stderr io.Writer) *outputs {
	return &outputs{stdout: stdout, stderr: stderr, stdoutQueue: logqueue.New(), stderrQueue: logqueue.New()}
}

// logger returns the logger of the node. The library adds no second queue to it.
func (o *outputs) logger(level slog.Leveler) *slog.Logger {
	return o.stderrQueue.Logger(slog.New(slog.NewTextHandler(o.stderr, &slog.HandlerOptions{Level: level})))
}

func (o *outputs) queuedStdout() io.Writer { return o.stdoutQueue.Writer(o.stdout) }

// captureStandardLog queues the lines of package log, which net/http and Badger use.
func (o *outputs) captureStandardLog() (restore func()) {
	previous := log.Writer()
	log.SetOutput(standardLog{o})
	return func() { log.SetOutput(previous) }
}

// standardLog is the output of package log. It waits briefly for each line, because the line may
// be that of log.Fatal.
type standardLog struct{ *outputs }

func (s standardLog) Write(p []byte) (int, error) {
	defer s.stderrQueue.FlushBriefly()
	return s.stderrQueue.Writer(s.stderr).Write(p)
}

// finish prints the error that ends the program, if there is one, and waits for the queued lines.
func (o *outputs) finish(err error) {
	if err != nil {
		fmt.Fprintf(o.stderrQueue.Writer(o.stderr), "kvnode: %s\n", inSettingNames(err.Error()))
	}
	if errors.As(err, new(diskFailure)) {
		o.stderrQueue.FlushBriefly()
		return
	}
	o.stdoutQueue.Close()
	o.stderrQueue.Close()
}
