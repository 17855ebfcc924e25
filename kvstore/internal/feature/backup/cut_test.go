package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func TestClientsThatRepeatCutsLeaveMostTimeToTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause, clients, cuts = 50 * time.Millisecond, 20, 10
		p, began, taken := newPacer(), time.Now(), 0
		noLargeRequests := func(context.Context) error { return nil }
		var asking sync.WaitGroup
		for range clients {
			asking.Go(func() {
				for range cuts {
					asked := time.Now()
					c, err := p.do(t.Context(), noLargeRequests, func() (api.Cut, error) {
						taken++
						defer func() { <-time.After(pause) }()
						return api.Cut{Mark: time.Now().Format(time.RFC3339Nano)}, nil
					})
					if at, _ := time.Parse(time.RFC3339Nano, c.Mark); err != nil || at.Before(asked) || time.Since(asked) > 30*pause {
						t.Errorf("a request from %v got the cut of %v at %v: %v", asked, at, time.Now(), err)
					}
				}
			})
		}
		asking.Wait()
		if paused := time.Duration(taken) * pause; paused > time.Since(began)/8 {
			t.Errorf("transactions were paused for %v of %v", paused, time.Since(began))
		}
	})
}

// entries is a log whose first element is the last entry that it has dropped.
type entries []partition.Entry

func (l entries) Head() partition.Position { return l[len(l)-1].Position() }

func (l entries) After(p partition.Position) ([]partition.Entry, error) {
	for i := range l {
		if l[i].Position() == p {
			return l[i+1 : min(len(l), i+3)], nil
		}
	}
	if p.LSN > l.Head().LSN && p.Epoch >= l.Head().Epoch {
		return nil, nil
	}
	return nil, engine.ErrHistoryGone
}

func TestReadLog(t *testing.T) {
	const clock = 1000
	entry := func(epoch, lsn uint64, kind effect.Kind, key []byte, expires uint64) partition.Entry {
		return partition.Entry{Epoch: epoch, LSN: lsn, Data: effect.Append(nil, effect.Entry{Effects: []effect.Effect{{Kind: kind, Key: key, Expires: expires}}})}
	}
	key := func(name string) []byte { return command.UserKey([]byte(name)) }
	log := entries{
		{Epoch: 1, LSN: 2},
		entry(1, 3, effect.Set, key("a"), 0),
		entry(1, 4, effect.Set, command.IdempotencyKey(api.RequestID{Client: "c"}), 0),
		{Epoch: 2, LSN: 5},
		entry(2, 6, effect.Set, key("b"), clock+7),
		entry(2, 7, effect.Set, key("c"), clock),
		entry(2, 8, effect.Delete, key("d"), 0),
	}
	at := func(epoch, lsn uint64) api.LogPosition { return api.LogPosition{Epoch: epoch, LSN: lsn} }
	var none api.LogPosition
	for _, tc := range []struct {
		name           string
		after, through api.LogPosition
		room           int
		want           string
	}{
		{"all", at(1, 2), none, maxReadBytes, "a:0 b:7 -c -d {2 8}"},
		{"up to a cut", at(1, 2), at(2, 5), maxReadBytes, "a:0 {2 5}"},
		{"nothing new", at(2, 8), none, maxReadBytes, "{2 8}"},
		{"at a cut whose entry was dropped", at(1, 1), at(1, 1), maxReadBytes, "{1 1}"},
		{"no room for a second batch", at(1, 2), none, 1, "a:0 {1 4} more"},
		{"an entry is larger than the room", at(2, 7), none, 1, "-d {2 8}"},
		{"dropped", at(1, 1), none, maxReadBytes, "gone"},
		{"lost in a recovery", at(1, 6), none, maxReadBytes, "gone"},
		{"lost, and beyond the end", at(1, 9), none, maxReadBytes, "gone"},
		{"the cut is lost", at(1, 2), at(1, 6), maxReadBytes, "gone"},
		{"the cut is lost, and beyond the end", at(1, 2), at(1, 9), maxReadBytes, "gone"},
		{"a deposed primary does not judge", at(3, 9), none, maxReadBytes, "{0 0}"},
		{"nor does it judge a cut", at(2, 8), at(3, 9), maxReadBytes, "{0 0}"},
	} {
		l, err := readLog(log, api.LogRange{After: tc.after, Through: tc.through}, clock, &tc.room)
		got := ""
		for _, c := range l.Changes {
			if c.Deleted {
				got += "-" + string(c.Key) + " "
			} else {
				got += string(c.Key) + ":" + strconv.FormatInt(c.TTL, 10) + " "
			}
		}
		if got += fmt.Sprint(l.Reached); l.More {
			got += " more"
		} else if l.Gone {
			got = "gone"
		}
		if err != nil || got != tc.want {
			t.Errorf("%s: %q, %v; want %q", tc.name, got, err, tc.want)
		}
	}
}

func TestBadRangesAreRefused(t *testing.T) {
	for _, ranges := range [][]api.LogRange{nil, {{Partition: -1}}, {{Partition: 2}}, {{}, {}}, {{Through: api.LogPosition{LSN: 1}}}} {
		if err := checkRanges(ranges, 2); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("%v: %v", ranges, err)
		}
	}
}

func TestAnAnswerTakesOnlyOneOfSeveralLargestValues(t *testing.T) {
	value := make([]byte, api.MaxLargeValueBytes)
	var readings []reading
	for partition, size := range []int{1, len(value), len(value), 1} {
		readings = append(readings, reading{Logs: []api.LogChanges{{Partition: partition, Changes: []api.Change{{Value: value[:size]}}}}})
	}
	var partitions []int
	for _, log := range logsThatFit(readings) {
		partitions = append(partitions, log.Partition)
	}
	if want := []int{0, 1, 3}; !slices.Equal(partitions, want) {
		t.Errorf("the answer has the partitions %v, want %v", partitions, want)
	}
}
