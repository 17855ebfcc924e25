package scan_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// sortedInTurns reads a sorted scan, with each page from the next node.
func sortedInTurns(t *testing.T, nodes []*storetest.Node, req scan.Query) (items []api.ScanItem) {
	t.Helper()
	req.Sorted, req.Partition = true, -1
	for i := 0; i == 0 || req.Cursor != ""; i++ {
		var page api.ScanAnswer
		var err error
		await.True(t, "the primaries serve", func() bool {
			page, err = nodes[i%len(nodes)].Scanner.Scan(storetest.Context(t), req)
			return !errors.Is(err, api.ErrUnavailable)
		})
		size := 0
		for _, item := range page.Items {
			size += len(item.Key) + len(item.Value)
		}
		if err != nil || len(page.Items) > req.Limit || len(page.Items) > 1 && size > kvwire.MaxScanBytes {
			t.Fatalf("%+v: %d items with %d bytes, %v", req, len(page.Items), size, err)
		}
		items, req.Cursor = append(items, page.Items...), page.Cursor
	}
	return items
}

// Keys are in the storage, in the overlay or in both, and some are deleted in either.
func TestSortedScansAgreeWithAModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := storetest.StartInMemory(t)
		rng, model := rand.New(rand.NewPCG(1, 2)), map[string]string{}
		word := func(least, most int) []byte {
			b := make([]byte, least+rng.IntN(most-least+1))
			for i := range b {
				b[i] = "\x00a\xff"[rng.IntN(3)]
			}
			return b
		}
		for round := range 6 {
			for range 20 {
				c := api.Command{Op: api.OpDelete, Key: word(1, 3)}
				if delete(model, string(c.Key)); rng.IntN(3) > 0 {
					c.Op, c.Value = api.OpSet, bytes.Repeat([]byte{byte(round)}, []int{0, 5, 100}[rng.IntN(3)])
					model[string(c.Key)] = string(c.Value)
				}
				if _, err := nodes[0].Repeat(api.Batch{Commands: []api.Command{c}}, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
					t.Fatal(err)
				}
			}
			for range 15 {
				req := scan.Query{Prefix: word(0, 1), Start: word(0, 2), End: word(0, 3), Reverse: rng.IntN(2) == 0, KeysOnly: rng.IntN(3) == 0, Limit: 1 + rng.IntN(9)}
				if len(req.End) > 0 && bytes.Compare(req.Start, req.End) > 0 {
					req.Start, req.End = req.End, req.Start
				}
				want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool {
					return !strings.HasPrefix(key, string(req.Prefix)) || key < string(req.Start) || len(req.End) > 0 && key >= string(req.End)
				})
				if req.Reverse {
					slices.Reverse(want)
				}
				got := sortedInTurns(t, nodes, req)
				if !slices.EqualFunc(got, want, func(item api.ScanItem, key string) bool {
					return string(item.Key) == key && (item.Value == nil) == req.KeysOnly && (req.KeysOnly || string(item.Value) == model[key])
				}) {
					t.Fatalf("round %d, %+v: %v, want %q", round, req, got, want)
				}
			}
			if round%2 == 1 {
				for _, p := range nodes {
					p.StoreOverlays()
				}
			}
		}
	})
}

func TestRangesOfLargeExpiredAndManyKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.StartInMemory(t)
		a := nodes[0]
		count := func(prefix string) int64 {
			t.Helper()
			answer, err := a.Scanner.CountRange(storetest.Context(t), scan.Range{Prefix: []byte(prefix)})
			if err != nil {
				t.Fatal(err)
			}
			return answer.Count
		}
		for i, size := range []int{limits.Small.Value, 1, 600 << 10, 600 << 10} {
			a.Set(fmt.Sprint("large/", i), strings.Repeat("v", size))
		}
		if items := sortedInTurns(t, nodes, scan.Query{Limit: 100}); len(items) != 4 || len(items[0].Value) != limits.Small.Value {
			t.Errorf("%d of 4 large values", len(items))
		}
		if _, err := a.Repeat(api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte("gone"), TTL: 1}}}, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the expired key does not count", func() bool { return count("gone") == 0 })

		// Scans between the batches make the overlay sort its keys in steps.
		for batch := range 8 {
			var b api.Batch
			for i := range 200 {
				b.Commands = append(b.Commands, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "many/%03d%d{%d}", i, batch, batch%2)})
			}
			if _, err := a.Repeat(b, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
				t.Fatal(err)
			}
			if n := count("many/"); n != int64(200*(batch+1)) {
				t.Fatalf("%d keys after batch %d", n, batch)
			}
		}
		c.Elect(t, "b")
		if items := sortedInTurns(t, nodes, scan.Query{Prefix: []byte("many/"), Limit: 500}); len(items) != 1600 ||
			!slices.IsSortedFunc(items, func(a, b api.ScanItem) int { return bytes.Compare(a.Key, b.Key) }) {
			t.Errorf("%d of 1600 keys, or they are not sorted", len(items))
		}

		for _, p := range nodes {
			p.Disk.SetFree(200 << 20)
		}
		await.True(t, "the disks are full", func() bool { return nodes[1].Core.Engine.DiskFull() })
		if answer, err := a.Scanner.DeleteRange(storetest.Context(t), scan.Range{Prefix: []byte("many/")}, false); err != nil || answer.Deleted != 1600 || count("") != 4 {
			t.Errorf("on full disks: %+v, %v", answer, err)
		}
	})
}
