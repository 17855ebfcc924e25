package keyspace_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// fillKeys writes n keys with a prefix, each with a request ID, and returns them in order.
func fillKeys(p *storetest.Node, prefix string, n int) (keys []string) {
	p.T.Helper()
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%03d", prefix, i))
		b := api.Batch{ID: &api.RequestID{Client: prefix, Seq: uint64(i + 1)}, Commands: []api.Command{{Op: api.OpSet, Key: []byte(keys[i])}}}
		if _, err := p.Repeat(b, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
			p.T.Fatal(err)
		}
	}
	return keys
}

func wantCount(p *storetest.Node, v keyspace.View, want int64) {
	p.T.Helper()
	v.Timeout = await.Timeout
	if got, err := p.Keyspace.Count(storetest.Context(p.T), v); err != nil || got != want {
		p.T.Fatalf("%s counts %d keys in %+v, %v, want %d", p.ID, got, v, err, want)
	}
}

// scanInTurns continues a SCAN with each page on the next node. It returns the keys in order.
func scanInTurns(t *testing.T, nodes []*storetest.Node, v keyspace.View, cursor uint64, pattern string, count int) (keys []string, calls int) {
	t.Helper()
	for ; calls == 0 || cursor != 0; calls++ {
		page, next, err := nodes[calls%len(nodes)].Keyspace.Scan(storetest.Context(t), v, cursor, []byte(pattern), count)
		if err != nil || next >= 1<<53 || len(page) > count || calls > 1000 {
			t.Fatalf("call %d: %q, cursor %d, %v", calls, page, next, err)
		}
		for _, key := range page {
			keys = append(keys, string(key))
		}
		cursor = next
	}
	slices.Sort(keys)
	return keys, calls
}

func TestKeyspaceListsEachKeyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := storetest.StartInMemory(t)
		a := nodes[0]
		if key, err := a.Keyspace.Random(storetest.Context(t), keyspace.View{}); key != nil || err != nil {
			t.Errorf("a random key of an empty store: %q, %v", key, err)
		}
		other, users, tagged := fillKeys(a, "other:", 20), fillKeys(a, "user:", 30), fillKeys(a, "{t}", 5)
		every := slices.Concat(other, users, tagged)
		for _, tc := range []struct {
			pattern        string
			prefixes, want []string
		}{
			{"*", nil, every}, {"", nil, nil}, {"user:*", nil, users}, {"*r:00[0-1]", nil, slices.Concat(other[:2], users[:2])},
			{"{t}*", nil, tagged}, {"*", []string{"{t}", "user:01", "user:"}, slices.Concat(users, tagged)}, {"user:*", []string{"other:"}, nil},
		} {
			v := keyspace.View{Prefixes: tc.prefixes}
			if got, _ := scanInTurns(t, nodes, v, 0, tc.pattern, 3); !slices.Equal(got, tc.want) {
				t.Errorf("SCAN %q in %q: %q", tc.pattern, tc.prefixes, got)
			}
			// The keys outside the literal prefix must not use up the count.
			if got, calls := scanInTurns(t, nodes, v, 0, tc.pattern, len(tc.want)+1); calls != 1 && !strings.HasPrefix(tc.pattern, "*r") || !slices.Equal(got, tc.want) {
				t.Errorf("SCAN %q in %q with a large count: %q in %d calls", tc.pattern, tc.prefixes, got, calls)
			}
			var local []string
			v.Local = true
			for _, p := range nodes {
				err := p.Keyspace.Each(storetest.Context(t), v, []byte(tc.pattern), func(page []api.ScanItem) error {
					for _, item := range page {
						local = append(local, string(item.Key))
					}
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			if slices.Sort(local); !slices.Equal(local, tc.want) {
				t.Errorf("KEYS %q in %q on each node: %q", tc.pattern, tc.prefixes, local)
			}
		}
		if key, err := a.Keyspace.Random(storetest.Context(t), keyspace.View{Prefixes: []string{"none", "{t}"}}); err != nil || !slices.Contains(tagged, string(key)) {
			t.Errorf("a random key: %q, %v", key, err)
		}
		stop := errors.New("stop")
		if err := a.Keyspace.Each(storetest.Context(t), keyspace.View{}, []byte("*"), func([]api.ScanItem) error { return stop }); !errors.Is(err, stop) {
			t.Errorf("Each returns %v", err)
		}
	})
}

func TestKeyspaceScanRepeatsThePartitionOfALostCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.StartInMemory(t)
		other, users := fillKeys(nodes[0], "other:", 20), fillKeys(nodes[0], "user:", 20)
		_, cursor, err := nodes[0].Keyspace.Scan(storetest.Context(t), keyspace.View{}, 0, []byte("*"), 1)
		if err != nil || cursor < 4 {
			t.Fatalf("cursor %d, %v", cursor, err)
		}
		if got, _ := scanInTurns(t, nodes[:2], keyspace.View{Prefixes: []string{"user:"}}, cursor, "*", 3); !slices.Equal(got, users) {
			t.Errorf("with other rights: %q", got)
		}
		nodes[0].Kill()
		c.Depose("a")
		if got, _ := scanInTurns(t, nodes[1:2], keyspace.View{}, cursor, "*", 3); !slices.Equal(got, slices.Concat(other, users)) {
			t.Errorf("without the node of the cursor: %q", got)
		}
	})
}

func TestKeyspaceCountIsExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.StartInMemory(t)
		a, b, every := nodes[0], nodes[1], keyspace.View{}
		wantCount(a, every, 0)
		fillKeys(a, "one:", 20)
		wantCount(b, every, 20)
		fillKeys(a, "two:", 10)
		a.Set("one:000", "again")
		a.Delete("one:001")
		a.Delete("absent")
		if _, err := a.Execute(api.Command{Op: api.OpSet, Key: []byte("expires"), TTL: 1}); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the expired key does not count", func() bool {
			n, err := b.Keyspace.Count(storetest.Context(t), every)
			return err == nil && n == 29
		})
		for _, p := range nodes {
			for part, n := range p.Keyspace.CountKeys(storetest.Context(t), 0) {
				if n < 0 {
					t.Errorf("%s needs a scan to count partition %d", p.ID, part)
				}
			}
		}
		wantCount(b, keyspace.View{Prefixes: []string{"two:00", "two:"}}, 10)
		sum := int64(0)
		for _, p := range nodes {
			n, err := p.Keyspace.Count(storetest.Context(t), keyspace.View{Local: true})
			if sum += n; err != nil {
				t.Fatal(err)
			}
		}
		if sum != 29 {
			t.Errorf("the nodes count %d keys of their own", sum)
		}
		fillKeys(a, "three:", 5)
		a.Kill()
		c.Depose("a")
		wantCount(b, every, 34)
		a.Start()
		c.Elect(t, "a")
		wantCount(b, every, 34)
	})
}

func TestKeyspaceCountsOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := storetest.StartInMemory(t)
		a, b := nodes[0], nodes[1]
		keys := fillKeys(a, "k", 20)
		wantCount(a, keyspace.View{}, 20)
		for _, key := range keys[:10] {
			a.Delete(key)
		}
		b.Disk.SetFree(100 << 20) // too little to store these deletions, or to accept more
		await.True(t, "the node notices its full disk", b.Core.Engine.DiskFull)
		wantCount(a, keyspace.View{}, 10)
	})
}

// A count needs the lease or a confirmation, like any read.
func TestKeyspaceCountOfAnUnconfirmedPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")
		a := nodes["a"]
		a.Set("k", "v")
		wantCount(a, keyspace.View{}, 1)
		a.Cluster.LeaseExpired.Store(true)
		nodes["b"].Deafen()
		nodes["c"].Deafen()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if n, err := a.Keyspace.Count(ctx, keyspace.View{}); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("%d, %v", n, err)
		}
	})
}
