package storage

import (
	"testing"
	"time"
)

func TestTablesShrinkInAPause(t *testing.T) {
	const never = 0
	for name, tc := range map[string]struct {
		live, dead, growth int64 // MiB; growth is added to dead at each sample
		want               time.Duration
	}{
		"all is deleted":               {0, 100, 0, ShortPause},
		"all was overwritten":          {100, 100, 0, LongPause},
		"a few writes go on":           {1000, 1000, 1, LongPause},
		"many writes go on":            {100, 100, 10, never},
		"a small gain":                 {0, 7, 0, never},
		"a small part of a huge store": {100_000, 10_000, 0, never},
	} {
		var p pause
		got, began := time.Duration(never), time.Now()
		for passed := time.Duration(0); passed <= 2*LongPause && got == never; passed += ShrinkInterval {
			if p = p.observe(began.Add(passed), TableSizes{Live: tc.live << 20, Dead: tc.dead << 20}, 0); p.worthShrinking(began.Add(passed)) {
				got = passed
			}
			tc.dead += tc.growth
		}
		if got != tc.want {
			t.Errorf("%s: after %v, want %v", name, got, tc.want)
		}
	}
}

func TestWorthReclaiming(t *testing.T) {
	const mib = 1 << 20
	for _, tc := range []struct {
		deleted, tables int64
		want            bool
	}{
		{0, 0, false},
		{7 * mib, 40 * mib, false},
		{8 * mib, 40 * mib, true},
		{40 * mib, 160 * mib, true}, // a node that gives away a quarter of its data
		{40 * mib, 1024 * mib, false},
		{65 * mib, 1024 * mib, true},
	} {
		if got := WorthReclaiming(tc.deleted, tc.tables); got != tc.want {
			t.Errorf("%d MiB of %d: %t", tc.deleted/mib, tc.tables/mib, got)
		}
	}
}
