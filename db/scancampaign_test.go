package db_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// fixedKeys is the number of keys that exist throughout a campaign. They fill more than the first pages.
const fixedKeys = 200

func fixedKey(i int) string { return fmt.Sprintf("fixed-%03d", i) }

func (c *campaign) writeFixedKeys() {
	var items []clusterkit.Item
	for i := range fixedKeys {
		items = append(items, clusterkit.Item{Key: fixedKey(i), Value: []byte(fixedKey(i))})
	}
	c.must(c.db("node-1").Write(c.t.Context(), items...))
}

// keepScanning mostly scans the keys that the clients are writing. Some scans cover all keys, and pause
// so that they span a fault.
func (c *campaign) keepScanning(running context.Context, random *rand.Rand) {
	ids := c.IDs()
	complete := 0
	for c.calls.Acquire(running, 1) == nil {
		db := c.db(ids[random.IntN(len(ids))])
		if watched := c.watched.Load(); watched != nil {
			db = watched
		}
		s := checkedScan{campaign: c}
		first, end := max(0, c.newestKey()-5), c.newestKey()+2
		if random.IntN(16) == 0 {
			first = 0
			s.pause = time.Duration(random.IntN(3000)) * time.Millisecond
			for i := range fixedKeys {
				s.fixed = append(s.fixed, fixedKey(i))
			}
		}
		for i := first; i < end; i++ {
			s.changing = append(s.changing, keyOf(i))
		}
		if s.run(running, db, keyOf(end)) {
			complete++
		}
		c.calls.Release(1)
		_ = sleep.For(running, time.Duration(random.IntN(200))*time.Millisecond)
	}
	c.t.Logf("%d scans are complete", complete)
	if complete < 10 {
		c.t.Error("too few scans are complete")
	}
}

// checkedScan is one scan of a campaign. It counts as a read of each key that it has passed, so the
// check of the history also finds a key that is wrongly missing.
type checkedScan struct {
	*campaign
	// fixed and changing are the keys of the range that the scan has not passed yet, in their order.
	fixed, changing []string
	// pause is how long the loop waits at its first item.
	pause time.Duration
	// called is the time of the history at which the scan began.
	called time.Duration
}

// run reports whether the scan has reached its end.
func (s *checkedScan) run(ctx context.Context, db *clusterkit.DB, end string) bool {
	keys := clusterkit.Range{Start: s.changing[0], End: end}
	if len(s.fixed) > 0 {
		keys.Start = s.fixed[0]
	}
	s.called = s.history.now()
	for item, err := range db.Scan(ctx, keys) {
		if err != nil {
			if !errors.Is(err, clusterkit.ErrUnavailable) || errors.Is(err, clusterkit.ErrUnknown) {
				s.t.Errorf("a scan has an error of the wrong kind: %v", err)
			}
			return false
		}
		if err := s.pass(item); err != nil {
			s.t.Errorf("the scan of %+v: %v", keys, err)
			return false
		}
		_ = sleep.For(ctx, s.pause)
		s.pause = 0
	}
	if len(s.fixed) > 0 {
		s.t.Errorf("the scan of %+v has ended before %s", keys, s.fixed[0])
	}
	s.passMissing(end)
	return true
}

func (s *checkedScan) pass(item clusterkit.Item) error {
	if len(s.fixed) > 0 {
		if item.Key != s.fixed[0] || string(item.Value) != item.Key {
			return fmt.Errorf("got %s=%q, want %s", item.Key, item.Value, s.fixed[0])
		}
		s.fixed = s.fixed[1:]
		return nil
	}
	s.passMissing(item.Key)
	if len(s.changing) == 0 || item.Key != s.changing[0] || len(item.Value) == 0 {
		return fmt.Errorf("%s is repeated, out of order, outside the range, or deleted", item.Key)
	}
	s.recordNext(string(item.Value))
	return nil
}

func (s *checkedScan) passMissing(end string) {
	for len(s.changing) > 0 && s.changing[0] < end {
		s.recordNext("")
	}
}

func (s *checkedScan) recordNext(seen string) {
	read := readStep(s.changing[0], seen)
	s.changing = s.changing[1:]
	s.history.add(model.Operation{Call: s.called, Return: s.history.now(), Steps: []model.Step{read}})
}
