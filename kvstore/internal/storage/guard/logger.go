package guard

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// flushFailed begins the only message that the guard knows by its text. If Badger rewords it,
// [Guard.Prepare] refuses a directory that it could have repaired.
const flushFailed = "error flushing memtable"

// Debugf follows the compactions, and logs nothing.
func (g *Guard) Debugf(format string, args ...any) {
	compactor, ok := argument[int](args, 0)
	if !ok || g.problem != nil {
		return
	}
	switch format {
	case g.formats.tableBuilt:
		entries, _ := argument[uint64](args, 1)
		g.building(compactor, entries)
	case g.formats.compactionDone:
		g.finished(compactor)
	}
}

// Infof logs at debug level, because these messages describe internals.
func (g *Guard) Infof(format string, args ...any) {
	g.interruptFlatten()
	g.print(slog.LevelDebug, format, args)
}

// Warningf logs a warning. One whose arguments are a compactor and an error ends its compaction.
func (g *Guard) Warningf(format string, args ...any) {
	g.print(slog.LevelWarn, format, args)
	compactor, hasCompactor := argument[int](args, 0)
	_, hasError := argument[error](args, 1)
	if !hasCompactor || !hasError {
		g.suspectFailure()
		return
	}
	g.mark(doubtfulManifest)
	g.finished(compactor)
}

// suspectFailure ends the running compaction if it makes no progress after a warning. The
// self-test cannot make a compaction fail, so Badger may report that in an unknown way. The other
// compactions, and soon all writes, would then wait without end.
func (g *Guard) suspectFailure() {
	c := g.running.Load()
	if c == nil {
		return
	}
	entries := c.entries.Load()
	time.AfterFunc(g.stallTimeout, func() {
		if c.finishing.Load() || c.entries.Load() != entries {
			return
		}
		g.log.Error("a compaction has not ended after a warning; the next start verifies all keys", "dir", g.dir)
		g.mark(uncheckedCompaction)
		g.finish(c)
	})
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
