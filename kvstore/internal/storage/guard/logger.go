package guard

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// The beginnings of the messages that the guard depends on. The tests of this package fail
// with a version of Badger that has other ones.
const (
	tableBuilt       = "[%d] LOG Compact. Added %d keys."
	compactionDone   = "[Compactor: %d] Compaction for level: %d DONE"
	compactionFailed = "[Compactor: %d] LOG Compact FAILED"
	flushFailed      = "error flushing memtable"
)

// Debugf follows the compactions, and logs nothing.
func (g *Guard) Debugf(format string, args ...any) {
	switch {
	case strings.HasPrefix(format, tableBuilt):
		g.building(args[0].(int), args[1].(uint64))
	case strings.HasPrefix(format, compactionDone):
		g.finished(args[0].(int))
	}
}

// Infof logs at debug level, because these messages describe internals.
func (g *Guard) Infof(format string, args ...any) { g.print(slog.LevelDebug, format, args) }

// Warningf logs a warning.
func (g *Guard) Warningf(format string, args ...any) {
	g.print(slog.LevelWarn, format, args)
	if strings.HasPrefix(format, compactionFailed) {
		g.mark(doubtfulManifest)
		g.finished(args[0].(int))
	}
}

// Errorf logs an error.
func (g *Guard) Errorf(format string, args ...any) {
	g.print(slog.LevelError, format, args)
	if strings.HasPrefix(format, flushFailed) {
		g.mark(doubtfulManifest)
	}
}

// maxMessage limits a message, because Badger prints whole keys as lists of numbers.
const maxMessage = 1000

func (g *Guard) print(level slog.Level, format string, args []any) {
	if g.log.Enabled(context.Background(), level) {
		message := strings.TrimSpace(fmt.Sprintf(format, args...))
		g.log.Log(context.Background(), level, "badger: "+message[:min(len(message), maxMessage)])
	}
}
