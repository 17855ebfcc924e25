package kvstore_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// listPart returns a step with enough elements for pages.
func listPart(key string, step kvwire.LoadStep, generation uint64) api.LoadPart {
	part := api.LoadPart{Key: []byte(key), Type: "list", Step: step, Generation: generation}
	for i := range 200 {
		part.Elements = append(part.Elements, [][]byte{fmt.Append(nil, i)})
	}
	return part
}

// piecesOf counts the heads and pages of each key, in a scan with small pages.
func piecesOf(t *testing.T, c *client.Client, prefix string, allDatabases bool) map[string]int {
	t.Helper()
	pieces := map[string]int{}
	for item, err := range c.Scan(t.Context(), prefix, client.ScanOptions{Pieces: true, PageItems: 2, AllDatabases: allDatabases}) {
		if err != nil || item.Piece == nil {
			t.Fatalf("%+v, %v", item, err)
		}
		pieces[fmt.Sprint(item.Database, item.Key)]++
	}
	return pieces
}

func TestStagedCollectionSurvivesAFailoverAndAppearsAtItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		cluster := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1}})
		c := cluster.Client()
		expect := func(want error, part api.LoadPart) {
			t.Helper()
			if err := c.Load(ctx, part); !errors.Is(err, want) {
				t.Fatalf("%s: %v, want %v", part.Step, err, want)
			}
		}
		expect(api.ErrConflict, listPart("k", kvwire.LoadMore, 3))
		expect(nil, listPart("k", kvwire.LoadBegin, 3))
		expect(api.ErrConflict, listPart("k", kvwire.LoadBegin, 3))
		status, err := c.Status(ctx)
		if err != nil {
			t.Fatal(err)
		}
		cluster.Kill(status.Partitions[0].Primary)
		expect(nil, listPart("k", kvwire.LoadMore, 3))
		if _, err := c.Get(ctx, "k"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("before the end: %v", err)
		}
		expect(nil, listPart("k", kvwire.LoadEnd, 3))
		expect(api.ErrConflict, listPart("k", kvwire.LoadDiscard, 3))
		expect(api.ErrConflict, listPart("k", kvwire.LoadBegin, 3))
		if reply, err := c.Command(ctx, "LRANGE", "k", "0", "-1"); err != nil || len(reply.Items) != 600 {
			t.Errorf("%d elements, %v", len(reply.Items), err)
		}
	})
}

func TestLoadRefusesBadPartsAndLateSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}})
		c := cluster.Client()
		for field, spoil := range map[string]func(*api.LoadPart){
			"type":               func(p *api.LoadPart) { p.Type = "string" },
			"generation":         func(p *api.LoadPart) { p.Step = kvwire.LoadBegin },
			"step":               func(p *api.LoadPart) { p.Step, p.Generation = "next", 1 },
			"ttl_ms":             func(p *api.LoadPart) { p.TTL = -1 },
			"elements_base64":    func(p *api.LoadPart) { p.Elements = nil },
			"elements_base64[0]": func(p *api.LoadPart) { p.Type = "hash" },
		} {
			part := listPart("k", kvwire.LoadWhole, 0)
			spoil(&part)
			if err := c.Load(t.Context(), part); !errors.Is(err, api.ErrBadRequest) || !strings.Contains(err.Error(), field+":") {
				t.Errorf("%s: %v", field, err)
			}
		}

		if err := c.Load(t.Context(), listPart("k", kvwire.LoadBegin, 3)); err != nil {
			t.Fatal(err)
		}
		cluster.Advance(11 * time.Minute)
		if err := c.Load(t.Context(), listPart("k", kvwire.LoadEnd, 3)); !errors.Is(err, api.ErrConflict) {
			t.Errorf("a late end: %v", err)
		}
	})
}

func TestScanWithPiecesHasThePagesOfItsKeysAndNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1}})
		c := cluster.Client()
		for _, database := range []int{0, 3, 15} {
			for _, key := range []string{"a", "a/1", "b", "b/", "b/1", "b/22", "c/1", "a/333"} {
				if err := c.Database(database).Load(t.Context(), listPart(key, kvwire.LoadWhole, 0)); err != nil {
					t.Fatal(err)
				}
			}
		}
		all := piecesOf(t, c, "", true)
		each := all["0a"]
		if len(all) != 24 || each < 3 {
			t.Fatalf("all keys: %v", all)
		}
		inOne := map[string]int{"3b/": each, "3b/1": each, "3b/22": each}
		if got := piecesOf(t, c.Database(3), "b/", false); fmt.Sprint(got) != fmt.Sprint(inOne) {
			t.Errorf("in one database: %v", got)
		}
		inAll := map[string]int{"0b/22": each, "3b/22": each, "15b/22": each}
		if got := piecesOf(t, c, "b/2", true); fmt.Sprint(got) != fmt.Sprint(inAll) {
			t.Errorf("in all databases: %v", got)
		}
	})
}
