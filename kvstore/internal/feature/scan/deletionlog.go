package scan

import (
	"encoding/base64"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Deletion describes a bulk deletion for the log of the node, so that an operator can find and undo a mistake.
type Deletion struct {
	Command string
	// User is "" for an anonymous client, and for one with the join token.
	User string
	// Database may be [kvwire.AllDatabases].
	Database           int
	Prefix, Start, End string
}

// Log records how the deletion has ended. After an error, it may have deleted more keys than it has counted.
func (d Deletion) Log(logger *slog.Logger, deleted int64, err error) {
	if err != nil {
		d.describe(logger).Warn(deletionMessage, "deleted", deleted, "complete", false, "err", err)
		return
	}
	d.describe(logger).Info(deletionMessage, "deleted", deleted, "complete", true)
}

const deletionMessage = "bulk deletion"

func (d Deletion) logProgress(logger *slog.Logger, deleted int64) {
	d.describe(logger).Info(deletionMessage, "deleted", deleted, "complete", false)
}

func (d Deletion) describe(logger *slog.Logger) *slog.Logger {
	database := slog.Any("db", d.Database)
	if d.Database == kvwire.AllDatabases {
		database = slog.Bool("all_dbs", true)
	}
	return logger.With("command", d.Command, "user", d.User, database,
		keyAttribute(kvwire.QueryPrefix, d.Prefix), keyAttribute(kvwire.QueryStart, d.Start), keyAttribute(kvwire.QueryEnd, d.End))
}

// keyAttribute shows a key as the HTTP API does, because a log in JSON would lose bytes that are not text.
func keyAttribute(name, key string) slog.Attr {
	if key == "" {
		return slog.Attr{} // handlers omit it
	}
	if _, binary := api.Text([]byte(key)); binary != nil {
		return slog.String(name+kvwire.Base64Suffix, base64.StdEncoding.EncodeToString(binary))
	}
	return slog.String(name, key)
}

const (
	// deletionLogInterval is how long the requests of one deletion are summed up.
	deletionLogInterval = 10 * time.Second
	// maxPendingDeletions limits the sums. Further deletions get a line for each request.
	maxPendingDeletions = 256
)

// deletionLog logs range deletions, which a client may send as many small requests. It logs the first and the
// last request at once, and sums up those between them. Each deleted key is counted in one line.
type deletionLog struct {
	logger *slog.Logger

	mu      sync.Mutex
	pending map[Deletion]*pendingDeletion
}

// pendingDeletion counts the deleted keys that are not logged yet. The timer logs them.
type pendingDeletion struct {
	deleted int64
	timer   *time.Timer
}

func newDeletionLog(logger *slog.Logger) *deletionLog {
	return &deletionLog{logger: logger, pending: map[Deletion]*pendingDeletion{}}
}

// record takes the result of one request.
func (l *deletionLog) record(d Deletion, answer api.DeleteAnswer, err error) {
	if err != nil || answer.Cursor == "" {
		d.Log(l.logger, l.take(d)+answer.Deleted, err)
		return
	}
	if !l.postpone(d, answer.Deleted) {
		d.logProgress(l.logger, answer.Deleted)
	}
}

// postpone adds keys to the sum of a deletion. If there is none, it starts an empty one and returns false.
func (l *deletionLog) postpone(d Deletion, deleted int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.pending[d]; p != nil {
		p.deleted += deleted
		return true
	}
	if len(l.pending) < maxPendingDeletions {
		l.pending[d] = &pendingDeletion{timer: time.AfterFunc(deletionLogInterval, func() { l.flush(d) })}
	}
	return false
}

// take removes the sum of a deletion, and returns it.
func (l *deletionLog) take(d Deletion) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pending[d]
	if p == nil {
		return 0
	}
	p.timer.Stop()
	delete(l.pending, d)
	return p.deleted
}

func (l *deletionLog) flush(d Deletion) {
	if deleted := l.take(d); deleted > 0 {
		d.logProgress(l.logger, deleted)
	}
}

// close logs all sums.
func (l *deletionLog) close() {
	l.mu.Lock()
	deletions := slices.Collect(maps.Keys(l.pending))
	l.mu.Unlock()
	for _, d := range deletions {
		l.flush(d)
	}
}
