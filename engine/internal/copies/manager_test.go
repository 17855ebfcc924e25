package copies

import (
	"io"
	"log/slog"
	"strconv"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// newManager returns a manager that can only serve snapshots.
func newManager(tb testing.TB, limits migration.Settings) *Manager {
	tb.Helper()
	m := New(tb.Context(), Options{
		Node: fakeNode{}, Storage: fakeStorage{},
		Limits: always(limits), Logger: slog.New(slog.DiscardHandler),
	})
	tb.Cleanup(m.Close)
	return m
}

// always returns the same limits for every map.
func always(s migration.Settings) func(*clusterkit.Map) migration.Settings {
	return func(*clusterkit.Map) migration.Settings { return s }
}

// fakeNode has no log to pin, and no map. Its other methods panic.
type fakeNode struct{ Node }

func (fakeNode) Map() *clusterkit.Map { return nil }

func (fakeNode) PinLog(uint32, uint64) func() { return func() {} }

// fakeStorage has the same ten items in every partition. Its other methods
// panic.
type fakeStorage struct{ Storage }

var fakeCheckpoint = Checkpoint{Position: partition.Position{Epoch: 1, LSN: 10}, Sum: Sum{Count: 10}}

func (fakeStorage) Checkpoint(uint32) (Checkpoint, bool) { return fakeCheckpoint, true }

func (fakeStorage) Snapshot(uint32) (Snapshot, error) { return &fakeSnapshot{}, nil }

// fakeSnapshot returns the numbers 0 to 9, one in each chunk. The cursor is the
// last number.
type fakeSnapshot struct{ next int }

func (*fakeSnapshot) Checkpoint() Checkpoint { return fakeCheckpoint }
func (*fakeSnapshot) Close()                 {}

func (s *fakeSnapshot) After(cursor []byte) {
	s.next = 0
	if n, err := strconv.Atoi(string(cursor)); err == nil {
		s.next = n + 1
	}
}

func (s *fakeSnapshot) Next(dst []byte, _ int) ([]byte, error) {
	if s.next == int(fakeCheckpoint.Sum.Count) {
		return dst, io.EOF
	}
	s.next++
	return strconv.AppendInt(dst, int64(s.next-1), 10), nil
}
