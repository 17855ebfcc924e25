package scenarios

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// ahead says how far the clock of each node is ahead.
type ahead map[string]time.Duration

// to1970 is the shift that gives a node the clock of a machine without a battery. The time in
// a bubble begins with the year 2000.
const to1970 = -30*365*24*time.Hour - 7*24*time.Hour + time.Minute

// clockStory is a cluster whose nodes start with wrong clocks.
type clockStory struct {
	*world
	shifted ahead
	logs    map[string]*logBuffer
	// expiries has the time at which each key must expire.
	expiries map[string]time.Time
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) contains(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

// runClockStory creates a cluster whose nodes have these clocks from their first start on.
func runClockStory(t *testing.T, first ahead, story func(t *testing.T, s *clockStory)) {
	t.Helper()
	s := &clockStory{shifted: ahead{}, logs: map[string]*logBuffer{}, expiries: map[string]time.Time{}}
	config := kvtest.Config{Nodes: len(first), Cluster: clusterkit.Config{PartitionCount: 6, ReplicationFactor: len(first)}}
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) {
		id := control.NodeID
		if s.logs[id] == nil {
			s.logs[id] = new(logBuffer)
			control.Clock.(*clustertest.Clock).ShiftTimeOfDay(first[id])
			s.shifted[id] = first[id]
		}
		control.Logger = slog.New(slog.NewMultiHandler(control.Logger.Handler(), slog.NewTextHandler(s.logs[id], nil)))
	}
	run(t, config, func(t *testing.T, w *world) {
		s.world = w
		story(t, s)
	})
}

func (s *clockStory) setClock(id string, by time.Duration) {
	s.Clock(id).ShiftTimeOfDay(by - s.shifted[id])
	s.shifted[id] = by
}

// restartWith kills nodes, and starts them with other clocks.
func (s *clockStory) restartWith(clocks ahead) {
	s.t.Helper()
	for id, by := range clocks {
		s.Kill(id)
		s.setClock(id, by)
	}
	<-time.After(3 * time.Second) // the others notice that the nodes are gone
	s.KillAndRestart(slices.Sorted(maps.Keys(clocks))...)
	s.settle()
}

// survives restarts nodes, writes more keys that live for an hour, and checks all such keys.
func (s *clockStory) survives(clocks ahead) {
	s.t.Helper()
	s.restartWith(clocks)
	for range 24 {
		key := fmt.Sprint("key-", len(s.expiries))
		_, err := s.kv.SetWith(s.t.Context(), key, []byte("value"), client.SetOptions{TTL: time.Hour})
		must(s.t, "set", err)
		s.expiries[key] = time.Now().Add(time.Hour)
	}
	for key, expiry := range s.expiries {
		v, err := s.kv.Get(s.t.Context(), key)
		if want := time.Until(expiry); err != nil || (v.TTL-want).Abs() > 3*time.Second {
			s.t.Fatalf("after a start with %v, %s has %v to live, %v, want %v", clocks, key, v.TTL, err, want)
		}
	}
}

// warns waits until the status and the log of a node have a warning.
func (s *clockStory) warns(id, text string) {
	s.t.Helper()
	s.awaitStatus("status and log to say: "+text, func(status *client.Status) bool {
		return strings.Contains(fmt.Sprint(status.Warnings), text) && s.logs[id].contains(text)
	})
}

func TestWrongClockOfOneNodeInThree(t *testing.T) {
	t.Parallel()
	need.Time(t)
	runClockStory(t, ahead{"node-1": to1970, "node-2": 0, "node-3": 0}, func(t *testing.T, s *clockStory) {
		ctx := t.Context()
		s.survives(nil)
		lock, err := s.kv.TryLock(ctx, "job", time.Hour)
		must(t, "lock", err)
		defer func() { _ = lock.Unlock(ctx) }() // after a failure, its renewals would outlive the bubble

		s.survives(ahead{"node-1": 2 * time.Hour})
		s.warns("node-2", "the clock of node-1 is 2h0m0s ahead")
		s.setClock("node-1", 0)
		s.awaitStatus("the warning to end", func(status *client.Status) bool {
			return !strings.Contains(fmt.Sprint(status.Warnings), "the clock of")
		})
		s.survives(ahead{"node-1": 10 * 365 * 24 * time.Hour, "node-2": 0, "node-3": 0})
		if _, err := s.kv.TryLock(ctx, "job", time.Hour); err == nil {
			t.Error("the lock was given out again")
		}
		must(t, "unlock", lock.Unlock(ctx))

		s.restartWith(ahead{"node-1": 0, "node-2": 2 * time.Hour, "node-3": 2 * time.Hour})
		if _, err := s.kv.Get(ctx, "key-0"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("most clocks say that the cluster was down for two hours, and a key has not expired: %v", err)
		}
	})
}

func TestWrongClockOfOneNodeInTwo(t *testing.T) {
	t.Parallel()
	runClockStory(t, ahead{"node-1": 0, "node-2": to1970}, func(_ *testing.T, s *clockStory) {
		s.survives(nil)
		s.survives(ahead{"node-1": 0, "node-2": 0})
		s.survives(ahead{"node-1": 2 * time.Hour, "node-2": 0})
	})
}

func TestWrongClockOfTheOnlyNode(t *testing.T) {
	t.Parallel()
	runClockStory(t, ahead{"node-1": 0}, func(_ *testing.T, s *clockStory) {
		s.survives(nil)
		s.survives(ahead{"node-1": 2 * time.Hour})
		s.warns("node-1", "the clock of node-1 is 2h0m0s ahead")
		s.survives(ahead{"node-1": to1970})
		s.survives(ahead{"node-1": 0})
	})
}

func TestWrongClockDoesNotChangeRedisDates(t *testing.T) {
	t.Parallel()
	runClockStory(t, ahead{"node-1": 0, "node-2": 0, "node-3": 2 * time.Hour}, func(t *testing.T, s *clockStory) {
		s.warns("node-3", "the clock of node-3")
		ctx, r := t.Context(), s.Redis("node-3")
		at := time.Now().Add(time.Hour).Unix()
		for _, command := range [][]any{
			{"set", "k", "v", "nx", "get", "exat", at},
			{"set", "k", "v", "pxat", at * 1000},
			{"getex", "k", "exat", at},
			{"expireat", "k", at},
			{"expireat", "k", at, "xx"},
		} {
			answer := r.Do(ctx, command...)
			ttl, expires := r.TTL(ctx, "k").Val(), r.ExpireTime(ctx, "k").Val()
			if ttl.Round(time.Hour) != time.Hour || (expires-time.Duration(at)*time.Second).Abs() > time.Minute {
				t.Errorf("%v: TTL %v, EXPIRETIME %.0f", answer, ttl, expires.Seconds())
			}
		}
		if now := r.Time(ctx); time.Since(now.Val()).Abs() > time.Minute {
			t.Error(now)
		}
	})
}
