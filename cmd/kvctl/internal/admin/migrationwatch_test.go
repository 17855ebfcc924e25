package admin

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func progress(bytes uint64, waiting string) *migrations {
	m := api.Migration{Partition: "partition-0", Node: "n2", Phase: "copying snapshot", Bytes: bytes, Total: 100, Waiting: waiting}
	return &migrations{
		moves: moves{Version: 3, Moves: []move{{Partition: "partition-0", Kind: "copy", Node: "n2", From: "n1"}, {Partition: "partition-0", Kind: "handover", Node: "n2", Waiting: "later"}}},
		nodes: map[string]api.Migrations{"n2": {Node: "n2", Migrations: []api.Migration{m}}},
	}
}

// Without a terminal, each change is printed as one line, and nothing is
// printed for what did not change.
func TestWatchPrintsOnlyChanges(t *testing.T) {
	var b strings.Builder
	show := showLines(&b)
	for _, l := range []*migrations{progress(10, ""), progress(10, ""), progress(20, "moves are paused")} {
		if err := show(l); err != nil {
			t.Fatal(err)
		}
	}
	const want = `map 3: 2 moves pending, 1 of them waiting
partition-0: n2 <- n1: copying snapshot, 10 B/100 B
map 3: 2 moves pending, 2 of them waiting, the first because moves are paused
partition-0: n2 <- n1: copying snapshot, 20 B/100 B, waiting because moves are paused
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", b.String(), want)
	}
}

// On a terminal, each list replaces the previous one.
func TestWatchRedrawsTheScreen(t *testing.T) {
	var b strings.Builder
	show := showScreen(&b)
	for range 2 {
		if err := show(progress(10, "")); err != nil {
			t.Fatal(err)
		}
	}
	if got := b.String(); strings.Count(got, "\x1b[H") != 2 || strings.Count(got, "\x1b[2J") != 1 || !strings.Contains(got, "10 B/100 B") || strings.Contains(strings.ReplaceAll(got, "\x1b[K\n", ""), "\n") {
		t.Errorf("%q", got)
	}
}

func TestSizes(t *testing.T) {
	for bytes, want := range map[float64]string{0: "0 B", 999: "999 B", 1024: "1.0 KiB", 1 << 20: "1.0 MiB", 5 << 40: "5.0 TiB"} {
		if got := size(bytes); got != want {
			t.Errorf("%v is %q, want %q", bytes, got, want)
		}
	}
	if got := bar(1); got != "[====================] 100%" {
		t.Errorf("all of it is %q", got)
	}
}

func TestWatchShowsOneBarAndOnlyTheCopiesThatAreHeldUp(t *testing.T) {
	var b strings.Builder
	show := showLines(&b)
	for _, step := range []struct {
		waiting   string
		rebalance api.Rebalance
	}{
		{"", api.Rebalance{Copies: 1, TotalCopies: 4}},
		{migration.AtLimit + " (2)", api.Rebalance{Copies: 1, TotalCopies: 4, Bytes: 300, Total: 1000, Rate: 100, ETA: 6.5, Throttle: 1 << 20}},
		{"the disk is full", api.Rebalance{Copies: 3, TotalCopies: 4, Bytes: 900, Total: 900, ETA: 9, Paused: true}},
	} {
		l := progress(10, step.waiting)
		l.Rebalance = &step.rebalance
		if err := show(l); err != nil {
			t.Fatal(err)
		}
	}
	const want = `[=====>              ]  25% 1 of 4 replicas
[======>             ]  30% 300 B of 1.0 KiB, 1 of 4 replicas, 100 B/s, ETA 7s, throttled to 1.0 MiB/s per node
[===================>]  99% 900 B of 900 B, 3 of 4 replicas, paused
partition-0: n2 <- n1: copying snapshot, 10 B/100 B, waiting because the disk is full
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", b.String(), want)
	}
}

func TestTheBarStaysOnTheScreenWithManyMoves(t *testing.T) {
	l := progress(10, "")
	l.Moves = append(make([]move, 100), l.Moves...)
	var b strings.Builder
	if err := showScreen(&b)(l); err != nil {
		t.Fatal(err)
	}
	if got := b.String(); strings.Count(got, "\n") > 12 || !strings.Contains(got, "copying snapshot") || !strings.Contains(got, "101 other moves") {
		t.Errorf("%q", got)
	}
}
