package replica_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
)

// startKeyspace starts three nodes that store writes and delete expired values only when they
// must. The node named by released lacks the routes of package keyspace.
func startKeyspace(t *testing.T, released string) (*control, []*process) {
	t.Helper()
	c := newControl(4, "a", "b", "c")
	var nodes []*process
	for _, id := range []string{"a", "b", "c"} {
		p := newProcess(t, c, id)
		p.storeAfter, p.lazyExpiry, p.released = time.Hour, true, id == released
		p.start()
		nodes = append(nodes, p)
	}
	return c, nodes
}

// fill writes n keys with a prefix, each with a request ID, and returns them in order.
func (p *process) fill(prefix string, n int) (keys []string) {
	p.t.Helper()
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%03d", prefix, i))
		b := api.Batch{ID: &api.RequestID{Client: prefix, Seq: uint64(i + 1)}, Commands: []api.Command{{Op: api.OpSet, Key: []byte(keys[i])}}}
		if _, err := p.repeat(b, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil {
			p.t.Fatal(err)
		}
	}
	return keys
}

func (p *process) wantCount(v keyspace.View, want int64) {
	p.t.Helper()
	v.Timeout = testTimeout
	if got, err := p.keys.Count(within(p.t), v); err != nil || got != want {
		p.t.Fatalf("%s counts %d keys in %+v, %v, want %d", p.id, got, v, err, want)
	}
}

// scanInTurns continues a SCAN with each page on the next node. It returns the keys in order.
func scanInTurns(t *testing.T, nodes []*process, v keyspace.View, cursor uint64, pattern string, count int) (keys []string, calls int) {
	t.Helper()
	for ; calls == 0 || cursor != 0; calls++ {
		page, next, err := nodes[calls%len(nodes)].keys.Scan(within(t), v, cursor, []byte(pattern), count)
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
	_, nodes := startKeyspace(t, "")
	a := nodes[0]
	if key, err := a.keys.Random(within(t), keyspace.View{}); key != nil || err != nil {
		t.Errorf("a random key of an empty store: %q, %v", key, err)
	}
	other, users, tagged := a.fill("other:", 20), a.fill("user:", 30), a.fill("{t}", 5)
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
			err := p.keys.Each(within(t), v, []byte(tc.pattern), func(page []api.ScanItem) error {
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
	if key, err := a.keys.Random(within(t), keyspace.View{Prefixes: []string{"none", "{t}"}}); err != nil || !slices.Contains(tagged, string(key)) {
		t.Errorf("a random key: %q, %v", key, err)
	}
	stop := errors.New("stop")
	if err := a.keys.Each(within(t), keyspace.View{}, []byte("*"), func([]api.ScanItem) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("Each returns %v", err)
	}
}

func TestKeyspaceScanRepeatsThePartitionOfALostCursor(t *testing.T) {
	c, nodes := startKeyspace(t, "c")
	other, users := nodes[0].fill("other:", 20), nodes[0].fill("user:", 20)
	_, cursor, err := nodes[0].keys.Scan(within(t), keyspace.View{}, 0, []byte("*"), 1)
	if err != nil || cursor < 4 {
		t.Fatalf("cursor %d, %v", cursor, err)
	}
	if got, _ := scanInTurns(t, nodes[:2], keyspace.View{Prefixes: []string{"user:"}}, cursor, "*", 3); !slices.Equal(got, users) {
		t.Errorf("with other rights: %q", got)
	}
	nodes[0].kill()
	c.depose("a")
	if got, _ := scanInTurns(t, nodes[1:2], keyspace.View{}, cursor, "*", 3); !slices.Equal(got, slices.Concat(other, users)) {
		t.Errorf("without the node of the cursor: %q", got)
	}
}

func TestKeyspaceCountIsExact(t *testing.T) {
	c, nodes := startKeyspace(t, "")
	a, b, every := nodes[0], nodes[1], keyspace.View{}
	a.wantCount(every, 0)
	a.fill("one:", 20)
	b.wantCount(every, 20)
	a.fill("two:", 10)
	a.set("one:000", "again")
	a.delete("one:001")
	a.delete("absent")
	if _, err := a.execute(api.Command{Op: api.OpSet, Key: []byte("expires"), TTL: 1}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the expired key does not count", func() bool {
		n, err := b.keys.Count(within(t), every)
		return err == nil && n == 29
	})
	for _, p := range nodes {
		for part, n := range p.keys.CountKeys(within(t), 0) {
			if n < 0 {
				t.Errorf("%s needs a scan to count partition %d", p.id, part)
			}
		}
	}
	b.wantCount(keyspace.View{Prefixes: []string{"two:00", "two:"}}, 10)
	sum := int64(0)
	for _, p := range nodes {
		n, err := p.keys.Count(within(t), keyspace.View{Local: true})
		if sum += n; err != nil {
			t.Fatal(err)
		}
	}
	if sum != 29 {
		t.Errorf("the nodes count %d keys of their own", sum)
	}
	a.fill("three:", 5)
	a.kill()
	c.depose("a")
	b.wantCount(every, 34)
	a.start()
	c.elect(t, "a")
	b.wantCount(every, 34)
}

func TestKeyspaceCountScansWhereAPrimaryCannotCount(t *testing.T) {
	_, nodes := startKeyspace(t, "c")
	a, b := nodes[0], nodes[1]
	keys := a.fill("k", 20)
	a.wantCount(keyspace.View{}, 20)
	for _, key := range keys[:10] {
		a.delete(key)
	}
	b.disk.leave(100 << 20) // too little to store these deletions, or to accept more
	eventually(t, "the node notices its full disk", b.node.Engine.DiskFull)
	a.wantCount(keyspace.View{}, 10)
}

// A count needs the lease or a confirmation, like any read.
func TestKeyspaceCountOfAnUnconfirmedPrimary(t *testing.T) {
	nodes := startAll(t, newControl(1, "a", "b", "c"), "a", "b", "c")
	a := nodes["a"]
	a.set("k", "v")
	a.wantCount(keyspace.View{}, 1)
	a.cluster.expired.Store(true)
	nodes["b"].deafen()
	nodes["c"].deafen()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if n, err := a.keys.Count(ctx, keyspace.View{}); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("%d, %v", n, err)
	}
}
