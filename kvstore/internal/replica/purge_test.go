package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// pagesOn returns the number of pages and markers on a node with one partition.
func pagesOn(t *testing.T, node *storetest.Node) (count int) {
	for _, space := range []byte{pagekey.PageSpace, pagekey.MarkerSpace} {
		err := node.Core.Replicas.Replica(0).Each(space, func([]byte, []byte, partition.Position) error {
			count++
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return count
}

func TestThePagesOfACollectionGoWithItsHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, control, "a", "b", "c")
		client := nodes["b"].Redis()
		fill := func(key string) string { return "RPUSH " + key + strings.Repeat(" element", 3000) }
		client.Want("3000", fill("kept"))
		kept := pagesOn(t, nodes["a"])
		wantOnlyKept := func(after time.Duration, what string, ids ...string) {
			t.Helper()
			<-time.After(after)
			for _, id := range ids {
				if got := pagesOn(t, nodes[id]); got != kept {
					t.Fatalf("%v after %s, node %s has %d pages, want %d", after, what, id, got, kept)
				}
			}
		}

		for _, commands := range [][]string{
			{"DEL k"},
			{"PEXPIRE k 100"},
			{"LTRIM k 5 6"},
			{"LTRIM k 2000 -1", "DEL k"},
			{"SET k text XX"},
			{"RENAME k other", "DEL other"},
			{"DEL k", fill("k"), "DEL k", "SADD k small"},
			{"RPOP k 3000"},
		} {
			client.Do("DEL k")
			client.Want("3000", fill("k"))
			if answer := client.Do(commands...); answer == "bad_request" || answer == "unavailable" {
				t.Fatalf("%.30q: %s", commands, answer)
			}
			wantOnlyKept(2500*time.Millisecond, fmt.Sprintf("%.30q", commands), "a", "b", "c")
		}

		client.Want("3000", fill("k"))
		client.Want("OK", "SET k blind")
		wantOnlyKept(65*time.Second, "a SET", "a", "b", "c")

		client = nodes["b"].Redis() // the time of the first one is up
		client.Want("3000 1", fill("left"), "DEL left")
		nodes["a"].Kill()
		control.Depose("a")
		wantOnlyKept(10*time.Second, "a failover", "b", "c")
		client.Want("3000 element", "LLEN kept", "LINDEX kept 1500")
	})
}

func TestThePurgeKeepsUpWithALargeDeletion(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		node := storetest.Start(t, storetest.NewControl(t, 1, "a"), "a")["a"]
		client := node.Redis()
		const lists = 9000
		elements := strings.Repeat(" "+strings.Repeat("e", 600), 2)
		var pushes []string
		var keys strings.Builder
		for i := range lists {
			pushes = append(pushes, fmt.Sprint("RPUSH ", i, elements))
			fmt.Fprint(&keys, " ", i)
		}
		client.Do(pushes...)
		<-time.After(10 * time.Second) // the first audit is over, and the next is a minute away
		makeLarge := "SET text " + strings.Repeat("t", limits.Small.Value+1)
		client.Want(fmt.Sprint("OK ", lists), makeLarge, "DEL"+keys.String())
		<-time.After(2500 * time.Millisecond)
		if left := pagesOn(t, node); left > 0 {
			t.Errorf("%d pages and markers are left", left)
		}
	})
}
