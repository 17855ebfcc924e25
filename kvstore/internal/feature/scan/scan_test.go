package scan_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func all(prefix string) scan.Query {
	return scan.Query{Prefix: []byte(prefix), Partition: -1}
}

// keys is like all, without the values. want is the answer if the scan finds the items.
func keys(prefix string, items map[string]string) (req scan.Query, want map[string]string) {
	req, want = all(prefix), map[string]string{}
	req.KeysOnly = true
	for key := range items {
		want[key] = ""
	}
	return req, want
}

// all2 is like all, with two items per page.
func all2(prefix string) scan.Query {
	req := all(prefix)
	req.Limit = 2
	return req
}

func TestScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		everything, under, tagged := map[string]string{}, map[string]string{}, map[string]string{}
		for i := range 60 {
			key, value := fmt.Sprintf("k/%02d", i), fmt.Sprint("value ", i)
			switch i % 3 {
			case 1:
				key = fmt.Sprintf("other %d", i)
			case 2:
				key = fmt.Sprintf("{tag}/%d", i)
				tagged[key] = value
			default:
				under[key] = value
			}
			everything[key] = value
			nodes["a"].Set(key, value)
			if i == 30 {
				nodes["a"].WaitApplied() // some writes may not be in the storage yet
			}
		}
		nodes["b"].Delete("k/00")
		delete(everything, "k/00")
		delete(under, "k/00")
		for _, p := range nodes {
			p.WantScan(all(""), everything)
			p.WantScan(all("k/"), under)
			p.WantScan(keys("k/", under))
			p.WantScan(all("k0"), map[string]string{})
			p.WantScan(all("\xff"), map[string]string{})
			small := all("k/")
			small.Limit = 2
			if pages := p.WantScan(small, under); pages < 10 {
				t.Errorf("%d items in %d pages of 2", len(under), pages)
			}
			if pages := p.WantScan(all("{tag}"), tagged); pages != 1 {
				t.Errorf("the keys of one tag in %d pages", pages)
			}
			parts := map[string]string{}
			for part := range 4 {
				of, _, err := p.ScanAll(scan.Query{Prefix: []byte("k/"), Partition: part})
				if err != nil {
					t.Fatal(err)
				}
				maps.Copy(parts, of)
			}
			if !maps.Equal(parts, under) {
				t.Errorf("partition by partition: %v", parts)
			}
		}
	})
}

// A page with large values has at least one item, and otherwise respects its
// size limit.
func TestScanOfLargeValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		nodes := storetest.StartLarge(t, c, "a")
		want := map[string]string{}
		for i, size := range []int{limits.Small.Value, 10, 400 << 10, 400 << 10, 400 << 10, limits.Small.Value} {
			key := fmt.Sprint("key ", i)
			want[key] = strings.Repeat(strconv.Itoa(i), size)
			nodes["a"].Set(key, want[key])
		}
		if pages := nodes["a"].WantScan(all("key"), want); pages != 4 {
			t.Errorf("%d pages, want 4", pages)
		}
		if pages := nodes["a"].WantScan(keys("key", want)); pages != 1 {
			t.Errorf("the keys are on %d pages, want 1", pages)
		}
	})
}

// A scan shows one state of the data. Later writes, a new primary or another
// node for the next page do not change it.
func TestScanShowsOneState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		want := map[string]string{}
		for i := range 10 {
			want[fmt.Sprint(i)] = "before"
			nodes["a"].Set(fmt.Sprint(i), "before")
		}
		req := all("")
		req.Limit = 3
		first, err := nodes["b"].Scanner.Scan(storetest.Context(t), req)
		if err != nil || len(first.Items) != 3 {
			t.Fatalf("%+v, %v", first, err)
		}
		for i := range 10 {
			nodes["a"].Set(fmt.Sprint(i), "after")
			nodes["a"].Set(fmt.Sprint(i, " is new"), "after")
		}
		nodes["a"].Delete("5")
		nodes["a"].WaitApplied()
		c.Elect(t, "c")
		nodes["a"].Set("6", "at c")
		for _, p := range nodes {
			rest := map[string]string{}
			for _, i := range first.Items {
				rest[string(i.Key)] = string(i.Value)
			}
			next := req
			next.Cursor = first.Cursor
			found, _, err := p.ScanAll(next)
			maps.Copy(rest, found)
			if err != nil || !maps.Equal(rest, want) {
				t.Errorf("the rest through %s: %v, %v, want %v", p.ID, found, err, want)
			}
		}
	})
}

// Batches write the same value to two keys. Every scan shows equal values,
// although the keys are on different pages and move from memory to the storage
// during the scan.
func TestScanOfWhatChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for i := range 5 {
			nodes["a"].Set(fmt.Sprint("m", i), "between")
		}
		const writes = 150
		var wg sync.WaitGroup
		wg.Go(func() {
			for i := range writes {
				value := fmt.Append(nil, i)
				b := api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: []byte("a"), Value: value}, {Op: api.OpSet, Key: []byte("z"), Value: value}}}
				if i%7 == 6 {
					b.Commands[0].Op, b.Commands[1].Op = api.OpDelete, api.OpDelete
					b.Commands[0].Value, b.Commands[1].Value = nil, nil
				}
				if _, err := nodes["b"].Batches.Execute(storetest.Context(t), route.Client{}, b); err != nil {
					t.Error(err)
					return
				}
			}
		})
		lowest := -1
		for lowest < writes-1 && !t.Failed() {
			<-time.After(time.Millisecond) // a write takes as long, so the scan runs beside its commit
			req := all2("")
			found, _, err := nodes["a"].ScanAll(req)
			a, is := found["a"]
			if z, too := found["z"]; err != nil || a != z || is != too || len(found) < 5 {
				t.Fatalf("a is %q and z is %q: %v, %v", a, z, found, err)
			}
			if !is {
				continue
			}
			n, err := strconv.Atoi(a)
			if err != nil || n < lowest {
				t.Fatalf("%q after %d: %v", a, lowest, err)
			}
			lowest = n
		}
		wg.Wait()
	})
}

// A scan skips expired items. Before it returns, the items are deleted on all
// replicas, so that no later primary can show them.
func TestScanDeletesWhatHasRunOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLazy(t, c, "a", "b", "c")
		want := map[string]string{"last": "stays"}
		for i := range 5 {
			if _, err := nodes["b"].Execute(api.Command{Op: api.OpSet, Key: fmt.Append(nil, i), Value: []byte("v"), TTL: 1}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := nodes["b"].Execute(api.Command{Op: api.OpSet, Key: []byte("last"), Value: []byte("stays"), TTL: 1e6}); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the scan skips the expired items", func() bool {
			found, _, err := nodes["c"].ScanAll(all2(""))
			if err != nil {
				t.Fatalf("%v, %v", found, err)
			}
			return maps.Equal(found, want)
		})
		for id, p := range nodes {
			if id != "a" {
				c.Elect(t, id) // this node is now the primary, so it has every committed entry
				nodes[id].Want("last", "stays")
			}
			p.WaitApplied()
			if n := p.Stored(0); n != 1 {
				t.Errorf("%s still stores %d items", id, n)
			}
		}
	})
}

// An item has expired, but the epoch of the snapshot is over. A later primary
// with another clock may have shown the item, so the scan fails.
func TestScanThatMeetsWhatHasRunOutTooLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLazy(t, c, "a", "b", "c")
		for _, key := range []string{"1", "2"} {
			nodes["a"].Set(key, "stays")
		}
		for _, key := range []string{"3", "later"} {
			if _, err := nodes["b"].Execute(api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte("v"), TTL: 1}); err != nil {
				t.Fatal(err)
			}
		}
		nodes["a"].Set("4", "stays")
		await.True(t, `"3" has expired, without a read of it`, func() bool {
			r, err := nodes["a"].Execute(api.Command{Op: api.OpGet, Key: []byte("later")})
			if err != nil {
				t.Fatalf("%+v, %v", r, err)
			}
			return !r.Found
		})
		req := all2("")
		page, err := nodes["a"].Scanner.Scan(storetest.Context(t), req)
		if err != nil || len(page.Items) != 2 {
			t.Fatalf("%+v, %v", page, err)
		}
		c.Elect(t, "b")
		nodes["b"].Want("4", "stays")
		req.Cursor = page.Cursor
		if _, err := nodes["a"].Scanner.Scan(storetest.Context(t), req); !errors.Is(err, api.ErrSnapshotGone) {
			t.Errorf("the page with what has run out: %v", err)
		}
	})
}

func TestScanWithoutItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for i := range 6 {
			nodes["a"].Set(fmt.Sprint(i), "v")
		}
		req := all2("")
		page, err := nodes["b"].Scanner.Scan(storetest.Context(t), req)
		if err != nil || nodes["a"].Scanner.Open() != 1 {
			t.Fatalf("%+v, %v, %d open", page, err, nodes["a"].Scanner.Open())
		}
		req.Cursor = page.Cursor
		nodes["a"].Kill()
		c.Depose("a")
		nodes["b"].Set("3", "newer")
		nodes["b"].Set("00", "before the cursor")
		if _, err := nodes["b"].Scanner.Scan(storetest.Context(t), req); !errors.Is(err, api.ErrSnapshotGone) {
			t.Errorf("its node has gone: %v", err)
		}
		newer := req
		newer.Newer = true
		nodes["c"].WantScan(newer, map[string]string{"2": "v", "3": "newer", "4": "v", "5": "v"})
		nodes["a"].Start()
		for _, p := range nodes {
			if _, err := p.Scanner.Scan(storetest.Context(t), req); !errors.Is(err, api.ErrSnapshotGone) {
				t.Errorf("its node has restarted: %v", err)
			}
		}
		for range 100 {
			if _, err := nodes["b"].Scanner.Scan(storetest.Context(t), all2("")); err != nil {
				t.Fatal(err)
			}
		}
		if n := nodes["b"].Scanner.Open(); n > 64 {
			t.Errorf("%d snapshots are open", n)
		}
	})
}

// A node returns a first page only if it holds the lease or its peers confirm
// its epoch.
func TestScanNeedsLeaseOrConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		want := map[string]string{"k": "v"}
		nodes["a"].Set("k", "v")
		nodes["a"].Cluster.LeaseExpired.Store(true)
		nodes["a"].WantScan(all(""), want) // confirmed by the peers
		nodes["b"].Deafen()
		nodes["c"].Deafen()
		if _, err := nodes["a"].Scanner.Scan(storetest.Context(t), all("")); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("without lease and confirmation: %v", err)
		}
		nodes["a"].Cluster.LeaseExpired.Store(false)
		nodes["a"].WantScan(all(""), want)
	})
}

func TestScansThatAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for i := range 40 {
			nodes["a"].Set(fmt.Sprint("k", i), "v")
		}
		good, err := nodes["a"].Scanner.Scan(storetest.Context(t), all2("k"))
		if err != nil || good.Cursor == "" {
			t.Fatalf("%+v, %v", good, err)
		}
		turned := []byte(good.Cursor)
		turned[20] ^= 'a' ^ 'b' // a different character, which may be outside the alphabet
		for name, tt := range map[string]struct {
			change func(*scan.Query)
			err    error
		}{
			"a long prefix":              {func(r *scan.Query) { r.Prefix = bytes.Repeat([]byte("k"), api.MaxKeyBytes+1) }, api.ErrTooLarge},
			"a partition that is none":   {func(r *scan.Query) { r.Partition = 4 }, api.ErrBadRequest},
			"a limit that is none":       {func(r *scan.Query) { r.Limit = api.MaxScanItems + 1 }, api.ErrBadRequest},
			"a negative limit":           {func(r *scan.Query) { r.Limit = -1 }, api.ErrBadRequest},
			"no cursor of this cluster":  {func(r *scan.Query) { r.Cursor = "AAAA" }, api.ErrBadRequest},
			"a cursor with a bit turned": {func(r *scan.Query) { r.Cursor = string(turned) }, api.ErrBadRequest},
			"a cursor that is cut":       {func(r *scan.Query) { r.Cursor = good.Cursor[:len(good.Cursor)-3] }, api.ErrBadRequest},
			"a long cursor":              {func(r *scan.Query) { r.Cursor = strings.Repeat("A", kvwire.MaxCursorBytes+1) }, api.ErrBadRequest},
			"another prefix":             {func(r *scan.Query) { r.Cursor, r.Prefix = good.Cursor, []byte("x") }, api.ErrBadRequest},
			"another partition":          {func(r *scan.Query) { r.Cursor, r.Partition = good.Cursor, 1 }, api.ErrBadRequest},
			"another primary":            {func(r *scan.Query) { r.NoForward, r.Partition = true, 1 }, api.ErrNotPrimary},
		} {
			req := all2("k")
			tt.change(&req)
			if _, err := nodes["a"].Scanner.Scan(storetest.Context(t), req); !errors.Is(err, tt.err) {
				t.Errorf("%s: %v, want %v", name, err, tt.err)
			}
		}
	})
}
