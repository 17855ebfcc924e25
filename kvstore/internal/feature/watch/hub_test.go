package watch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

func TestPrefixesAgreeWithComparingEach(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	word := func() string {
		b := make([]byte, random.IntN(5))
		for i := range b {
			b[i] = "\x00a\xff"[random.IntN(3)]
		}
		return string(b)
	}
	for range 2000 {
		list, key := make([]string, 1+random.IntN(12)), word()
		for i := range list {
			list[i] = word()
		}
		set := newPrefixes(slices.Clone(list))
		if slices.ContainsFunc(list, func(prefix string) bool { return !strings.HasPrefix(prefix, set.common()) }) {
			t.Fatalf("%q do not all begin with %q", list, set.common())
		}
		want := slices.DeleteFunc(slices.Clone(list), func(prefix string) bool { return !strings.HasPrefix(key, prefix) })
		slices.Sort(want)
		if got := slices.Sorted(set.of([]byte(key))); !slices.Equal(got, slices.Compact(want)) {
			t.Fatalf("%q in %q: %q", key, list, got)
		}
	}
}

func TestTheFilterForPrimariesIsLimitedAndMissesNothing(t *testing.T) {
	var list []string
	for i := range maxPrefixes + 1 {
		list = append(list, fmt.Sprintf("%05d%s", i, strings.Repeat("x", 2*maxPrefixBytes)))
	}
	for _, list := range [][]string{list[:maxPrefixes], list} {
		f := newFilter(1, list)
		text, _ := api.Marshal(changesQuestion{Feed: &feedFilter{Prefixes: f.short}})
		q, err := decodeQuestion(text)
		if err != nil || len(text) > maxQuestionBytes*7/8 {
			t.Fatalf("%d bytes: %v", len(text), err)
		}
		set, err := new(source).prefixesOf(q, nil)
		if err != nil || slices.ContainsFunc(list, func(key string) bool { return set.longest([]byte(key)) < 0 }) {
			t.Errorf("of %d prefixes, one is missing: %v", len(list), err)
		}
	}
}

// story is a hub whose feed for partition 0 is played by the test.
type story struct {
	*hub
	now time.Time
}

func lsn(n uint64) partition.Position { return partition.Position{Epoch: 1, LSN: n} }

func change(key string, at uint64, size int) api.Change {
	return api.Change{Key: []byte(key), Value: make([]byte, size), Version: command.Version(lsn(at))}
}

func (s *story) answer(a changesAnswer) {
	s.publish()
	poll, _, after := s.beginPoll([]int{0})
	a.From = after[0].At
	s.deliver(poll, []changesAnswer{a}, s.now)
}

// join subscribes to prefixes when the partition is at entry 10.
func join(prefixes ...string) (s *story, subs []*subscriber) {
	s = &story{hub: newHub(), now: time.Now()}
	for _, prefix := range prefixes {
		subs = append(subs, s.subscribe(prefix, []int{0}))
	}
	s.answer(changesAnswer{To: lsn(10)})
	for _, sub := range subs {
		s.take(sub, nil)
	}
	return s, subs
}

func woken(subs []*subscriber) (prefixes []string) {
	for _, s := range subs {
		if len(s.wake) > 0 {
			<-s.wake
			prefixes = append(prefixes, s.prefix)
		}
	}
	return prefixes
}

func (s *story) want(t *testing.T, sub *subscriber, from, to uint64, changes int) {
	t.Helper()
	seg := s.take(sub, nil).segments[0]
	if got := len(slices.Concat(seg.changes...)); seg.from.LSN != from || seg.to.LSN != to || got != changes {
		t.Fatalf("%d changes from %v to %v, want %d from %d to %d", got, seg.from, seg.to, changes, from, to)
	}
}

func TestAChangeWakesOnlyTheWatchesThatItMatches(t *testing.T) {
	list := []string{"", "a/", "a/", "a/b"}
	for i := range 1000 {
		list = append(list, fmt.Sprintf("other/%d/", i))
	}
	s, subs := join(list...)
	s.answer(changesAnswer{To: lsn(20), Changes: []api.Change{change("a/x", 15, 1)}})
	if got := woken(subs); !slices.Equal(got, list[:3]) {
		t.Errorf("woken: %q", got)
	}
	s.want(t, subs[1], 10, 20, 1)
	s.want(t, subs[500], 10, 20, 0) // its cursor advances too

	s.answer(changesAnswer{To: lsn(30), Logged: renewLogged})
	if got := woken(subs); len(got) != len(subs) || !s.take(subs[500], nil).renew {
		t.Errorf("after many writes, %d watches renew their cursors", len(got))
	}
	s.answer(changesAnswer{To: lsn(40), Logged: renewLogged})
	if got := woken(subs); len(got) != 0 {
		t.Errorf("%d watches renew their cursors again at once", len(got))
	}
}

func TestCursorsAreRenewedAfterAChangeOfThePrimary(t *testing.T) {
	s, subs := join("a/")
	s.answer(changesAnswer{To: partition.Position{Epoch: 2, LSN: 11}})
	if !s.take(subs[0], nil).renew {
		t.Error("the cursor stays in the log of the old primary")
	}
}

func TestAWatchJoinsOnlyAFeedThatHasItsPrefix(t *testing.T) {
	s, _ := join("a/")
	poll, _, _ := s.beginPoll([]int{0})
	late := s.subscribe("b/", []int{0})
	s.publish()
	joining := s.take(late, nil).joining
	s.deliver(poll, []changesAnswer{{From: lsn(10), To: lsn(20)}}, s.now) // it lacks the changes of b/
	s.want(t, late, 0, 0, 0)

	replaced, _, _ := s.beginPoll([]int{0})
	<-joining
	s.want(t, late, 20, 20, 0)
	s.beginPoll([]int{0})
	s.deliver(replaced, []changesAnswer{{From: lsn(20), To: lsn(30)}}, s.now)
	s.want(t, late, 20, 20, 0)
}

func TestTheQueueOfASlowWatchIsLimited(t *testing.T) {
	s, subs := join("a/", "a/")
	for at := uint64(11); at <= 20; at++ {
		s.answer(changesAnswer{To: lsn(at), Changes: []api.Change{change("a/x", at, maxQueued/2)}})
		s.want(t, subs[0], at-1, at, 1)
	}
	s.want(t, subs[1], 10, 12, 2)
	s.want(t, subs[1], 20, 20, 0) // it reads the gap from the log
}

func TestAFeedThatHasLostItsHistoryLeavesAGap(t *testing.T) {
	s, subs := join("a/")
	s.answer(changesAnswer{To: lsn(20)})
	s.answer(changesAnswer{Gone: true})
	s.answer(changesAnswer{To: lsn(90)})
	s.want(t, subs[0], 10, 20, 0)
	s.want(t, subs[0], 90, 90, 0)
}

func TestAWatchTakesOnlyWhatFollowsItsPosition(t *testing.T) {
	seg := segment{from: lsn(10), to: lsn(20), changes: [][]api.Change{{change("a", 12, 0)}, {change("b", 15, 0), change("c", 18, 0)}}}
	lost := partition.Position{Epoch: 7, LSN: 15}
	for at, want := range map[partition.Position]string{lsn(9): "behind", lsn(10): "abc", lsn(15): "c", lsn(19): "", lsn(25): "", lost: "behind"} {
		got := ""
		w := &watch{positions: []progress{{At: at}}, emit: func(e api.WatchEvent) error {
			for _, c := range e.Changes {
				got += string(c.Key)
			}
			return nil
		}}
		to := lsn(max(20, at.LSN))
		if behind, _ := w.apply([]segment{seg}); len(behind) > 0 {
			got, to = got+"behind", at
		}
		if got != want || w.positions[0].At != to {
			t.Errorf("at %v: %q, then at %v, want %q", at, got, w.positions[0].At, want)
		}
	}
}
