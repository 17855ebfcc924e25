package scan_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// noticeTime is enough for all followers to learn of a commit.
const noticeTime = 100 * time.Millisecond

// startReaders starts three nodes whose followers serve reads.
func startReaders(t *testing.T) []*storetest.Node {
	_, nodes := storetest.StartInMemory(t)
	for _, p := range nodes {
		p.Cluster.ReadsLeased.Store(true)
	}
	return nodes
}

// wantListed checks that each kind of scan and count finds exactly these items on a node.
func wantListed(t *testing.T, p *storetest.Node, want map[string]string) {
	t.Helper()
	p.WantScan(scan.Query{Partition: -1, Limit: 7}, want)
	for _, reverse := range []bool{false, true} {
		got := map[string]string{}
		for _, item := range sortedInTurns(t, []*storetest.Node{p}, scan.Query{Reverse: reverse, Limit: 7}) {
			got[string(item.Key)] = string(item.Value)
		}
		if !maps.Equal(got, want) {
			t.Fatalf("a sorted scan on %s, reverse %t, finds %v, want %v", p.ID, reverse, got, want)
		}
	}
	if got, err := p.Keyspace.Count(storetest.Context(t), keyspace.View{}); err != nil || got != int64(len(want)) {
		t.Fatalf("%s counts %d keys, %v, want %d", p.ID, got, err, len(want))
	}
	partitions, err := p.Status.PartitionUsages(storetest.Context(t), false)
	var total api.Usage
	for _, partition := range partitions {
		total = total.Plus(*partition.Usage)
	}
	if err != nil || total.Keys != int64(len(want)) {
		t.Fatalf("%s reports %+v, %v, want %d keys", p.ID, total, err, len(want))
	}
}

func TestFollowersScanAndCountWithoutTheirPrimaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startReaders(t)
		want := map[string]string{}
		for i := range 40 {
			want[fmt.Sprint("k", i)] = "v"
			nodes[0].Set(fmt.Sprint("k", i), "v")
		}
		<-time.After(noticeTime)
		nodes[0].Deafen()
		nodes[1].Deafen()
		wantListed(t, nodes[2], want)
		if pages := nodes[2].WantScan(all("k"), want); pages != 1 {
			t.Errorf("the keys of four partitions take %d pages, want 1", pages)
		}
		for partition := range uint32(4) {
			if stored := nodes[2].Stored(partition); stored != 0 {
				t.Errorf("the reads have moved %d keys of partition %d to the storage", stored, partition)
			}
		}
	})
}

// Each read follows its write at once, so a follower does not know yet that the write is committed.
func TestFollowersMissNoAcknowledgedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startReaders(t)
		rng := rand.New(rand.NewPCG(1, 2))
		want := map[string]string{}
		for round := range 90 {
			key := fmt.Sprint("k", rng.IntN(20))
			if rng.IntN(3) == 0 {
				delete(want, key)
				nodes[0].Delete(key)
			} else {
				want[key] = fmt.Sprint(round)
				nodes[0].Set(key, want[key])
			}
			p := nodes[round%3]
			switch round / 3 % 4 { // a read that asks a primary takes time, and could hide a fault of the next
			case 0:
				p.WantScan(all(""), want)
			case 1, 2:
				items := sortedInTurns(t, []*storetest.Node{p}, scan.Query{Reverse: round%2 == 0, Limit: 100})
				at := slices.IndexFunc(items, func(item api.ScanItem) bool { return string(item.Key) == key })
				if len(items) != len(want) || at >= 0 && string(items[at].Value) != want[key] {
					t.Fatalf("after a write of %s, %s finds %v, want %v", key, p.ID, items, want)
				}
			case 3:
				if got, err := p.Keyspace.Count(storetest.Context(t), keyspace.View{}); err != nil || got != int64(len(want)) {
					t.Fatalf("after a write of %s, %s counts %d keys, %v, want %d", key, p.ID, got, err, len(want))
				}
			}
			wantListed(t, p, want)
			if round%20 == 19 {
				p.StoreOverlays()
			}
		}
	})
}

// The expired key is on a later page, so a snapshot on a follower would end before it.
func TestFollowersLeaveExpiredValuesToThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startReaders(t)
		want := map[string]string{}
		for i := range 10 {
			want[fmt.Sprint("{t}", i)] = "v"
			nodes[0].Set(fmt.Sprint("{t}", i), "v")
		}
		for _, p := range nodes {
			if _, err := p.Execute(api.Command{Op: api.OpSet, Key: []byte("{t}z"), TTL: 1}); err != nil {
				t.Fatal(err)
			}
			<-time.After(noticeTime)
			wantListed(t, p, want)
		}
	})
}

func TestAPageOfSeveralPartitionsKeepsItsSizeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startReaders(t)[0]
		want := map[string]string{}
		for i := range 24 {
			key := fmt.Sprint("k", i)
			want[key] = strings.Repeat("v", kvwire.MaxScanBytes/5)
			p.Set(key, want[key])
		}
		p.WantScan(all(""), want)
		for query := all(""); ; {
			page, err := p.Scanner.Scan(storetest.Context(t), query)
			if err != nil || len(page.Items) > 4 {
				t.Fatalf("a page of %d large items, %v", len(page.Items), err)
			}
			if page.Cursor == "" {
				break
			}
			query.Cursor = page.Cursor
		}
	})
}
