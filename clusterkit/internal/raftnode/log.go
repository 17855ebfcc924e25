package raftnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logger writes Raft's log to slog. Raft repeats its warnings several times per
// second, for example for each peer that is down. Repetitions within repeatInterval are
// logged as Debug, and so is Raft's Info level.
type logger struct {
	hclog.Logger
	log *slog.Logger
	// loudest is the highest level that is used.
	loudest slog.Level
	recent  *RecentMessages
	// with has the arguments of all lines.
	with []any
}

const repeatInterval = 30 * time.Second

// NewLogger returns the logger for Raft. Its warnings are logged with the given level at
// most.
func NewLogger(log *slog.Logger, loudest slog.Level) hclog.Logger {
	return logger{Logger: hclog.NewNullLogger(), log: log, loudest: loudest, recent: NewRecentMessages()}
}

func (l logger) Log(level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	if level >= hclog.Warn && !isRoutine(msg, args) && !l.recent.Seen(msg) {
		to = min(slog.LevelWarn, l.loudest)
	}
	if l.log.Enabled(context.Background(), to) {
		l.log.LogAttrs(context.Background(), to, "raft: "+msg, attributesOf(slices.Concat(l.with, args))...)
	}
}

// attributesOf returns the arguments of a line as text, with a prefix on each key. Raft uses one key for
// values of several types, and also keys such as "time". A log tool would reject such lines.
func attributesOf(args []any) (attrs []slog.Attr) {
	for pair := range slices.Chunk(args, 2) {
		key := "raft_" + strings.ReplaceAll(fmt.Sprint(pair[0]), " ", "_")
		attrs = append(attrs, slog.String(key, fmt.Sprint(pair[1:]...)))
	}
	return attrs
}

// isRoutine reports whether a warning of Raft describes what every new or restarted node does.
func isRoutine(msg string, args []any) bool {
	switch msg {
	case "no known peers, aborting election": // the node waits to be added
		return true
	case "appendEntries rejected, sending older logs": // a follower catches up
		return true
	case "failed to get previous log": // the same, on the follower
		err, _ := attribute(args, "error").(error)
		return errors.Is(err, raft.ErrLogNotFound)
	case "skipping application of old log": // a follower learns of a commit before it has the entries
		return true
	case "heartbeat timeout reached, starting election": // routine only if there was no leader
		return attribute(args, "last-leader-id") == raft.ServerID("")
	default:
		return false
	}
}

// attribute returns the value that follows a key in the arguments of a line, or nil.
func attribute(args []any, key string) any {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == key {
			return args[i+1]
		}
	}
	return nil
}

func (l logger) Trace(string, ...any)           {}
func (l logger) Debug(msg string, args ...any)  { l.Log(hclog.Debug, msg, args...) }
func (l logger) Info(msg string, args ...any)   { l.Log(hclog.Info, msg, args...) }
func (l logger) Warn(msg string, args ...any)   { l.Log(hclog.Warn, msg, args...) }
func (l logger) Error(msg string, args ...any)  { l.Log(hclog.Error, msg, args...) }
func (l logger) Named(string) hclog.Logger      { return l }
func (l logger) ResetNamed(string) hclog.Logger { return l }

func (l logger) With(args ...any) hclog.Logger {
	l.with = slices.Concat(l.with, args)
	return l
}

// RecentMessages remembers when each message was last logged.
type RecentMessages struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// NewRecentMessages returns a memory without messages.
func NewRecentMessages() *RecentMessages { return &RecentMessages{last: make(map[string]time.Time)} }

// Seen reports whether the message was logged within repeatInterval. If not, it counts as
// logged now.
func (r *RecentMessages) Seen(msg string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	last, logged := r.last[msg]
	if logged && now.Sub(last) < repeatInterval {
		return true
	}
	r.last[msg] = now
	return false
}
