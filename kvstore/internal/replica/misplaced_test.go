package replica_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// misplacedWrite has the effects with which a script of release 0.3.0 creates a collection in database 1.
type misplacedWrite struct {
	head, marker effect.Effect
	pages        []effect.Effect
	// words is what a command that reads all elements returns.
	words string
}

func misplace(t *testing.T, name string, kind valuetype.Type, length int) (w misplacedWrite) {
	c := collection.New(kind)
	var words []string
	for i := range length {
		word := fmt.Sprintf("%05d", i)
		words = append(words, word)
		element := collection.Element{[]byte(word)}
		if kind == valuetype.SortedSet {
			element = append(element, []byte(word))
		}
		if err := c.AddElement(element); err != nil {
			t.Fatal(err)
		}
	}
	changes := c.Flush(rand.Uint64)
	if changes.Created == 0 {
		t.Fatalf("%s has no pages", name)
	}
	wrongKey := command.UserKey([]byte(name))
	w.words = strings.Join(words, " ")
	w.head = effect.Effect{Kind: effect.Set, Type: kind, Key: command.StoredKey(1, []byte(name)), Value: changes.Head}
	w.marker = effect.Effect{Kind: effect.Set, Key: pagekey.Marker(wrongKey, changes.Created), Value: []byte(pagekey.Abandoned)}
	for _, page := range changes.Pages {
		w.pages = append(w.pages, effect.Effect{Kind: effect.Set, Key: pagekey.Page(wrongKey, page.ID), Value: page.Data})
	}
	return w
}

// purged returns the deletions of the pages.
func (w misplacedWrite) purged() (deletions []effect.Effect) {
	for _, page := range w.pages {
		deletions = append(deletions, effect.Effect{Kind: effect.Delete, Key: page.Key})
	}
	return deletions
}

func appendEffects(t *testing.T, node *storetest.Node, effects ...effect.Effect) {
	t.Helper()
	if err := node.Core.Replicas.AppendEffects(effects...); err != nil {
		t.Fatal(err)
	}
}

// An intent of release 0.3.0 can bring the effects of such a script to a primary that already serves.
func TestThePurgeMovesMisplacedPagesInsteadOfDeletingThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")
		client := nodes["b"].Redis()
		client.Want("1", "RPUSH q other")
		w := misplace(t, "q", valuetype.List, 3000)
		appendEffects(t, nodes["a"], append(w.pages, w.head, w.marker)...)

		<-time.After(3 * time.Second)
		client.Want("OK "+w.words, command.Select+" 1", "LRANGE q 0 -1")
		client.Want("other", "LRANGE q 0 -1")
		if got, want := pagesOn(t, nodes["c"]), len(w.pages)+1; got != want {
			t.Errorf("there are %d pages and markers, want %d", got, want)
		}
		client.Want("OK 1", command.Select+" 1", "DEL q")
		<-time.After(3 * time.Second)
		if got := pagesOn(t, nodes["c"]); got != 0 {
			t.Errorf("%d pages and markers have outlived their key", got)
		}
	})
}

func TestANewPrimaryRecoversWhatStillExistsAndVerifyNamesTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, control, "a", "b", "c")
		nodes["b"].Redis().Want("OK", "SET key value")

		logged := misplace(t, "logged", valuetype.List, 50_000)
		appendEffects(t, nodes["a"], append(logged.pages, logged.head)...)
		appendEffects(t, nodes["a"], logged.purged()...)
		// Only the tree of its members has left the head, so that of its scores is whole.
		halved := misplace(t, "halved", valuetype.SortedSet, 55)
		halved.head.Expires = nodes["a"].Core.Replicas.Clock().Now() + 3_600_000
		appendEffects(t, nodes["a"], halved.head)
		lost := misplace(t, "lost", valuetype.List, 100)
		appendEffects(t, nodes["a"], append(lost.pages[1:], lost.head)...)

		wantDamaged := func(want string) {
			t.Helper()
			v, err := nodes["c"].Status.Verify(t.Context(), "partition-0", false)
			got := ""
			for _, d := range v.Damaged {
				got += fmt.Sprintf("%s in %d: %d of %d; ", d.Name(), d.Database, d.Readable, d.Length)
			}
			if err != nil || got != want || v.OK != (want == "") || !v.CollectionsChecked {
				t.Fatalf("verify finds %q (ok: %t, error: %v), want %q", got, v.OK, err, want)
			}
		}
		wantDamaged("halved in 1: 55 of 55; logged in 1: 0 of 50000; lost in 1: 0 of 100; ")

		failOver := func(from string) {
			nodes[from].Kill()
			control.Depose(from)
			<-time.After(3 * time.Second)
		}
		failOver("a")
		client := nodes["c"].Redis()
		const database1 = command.Select + " 1"
		client.Want("OK "+logged.words[:30_000*6-1], database1, "LRANGE logged 0 29999")
		client.Want("OK 49999", database1, "LINDEX logged -1")
		client.Want("OK 54 "+halved.words, database1, "ZRANK halved 00054", "ZRANGE halved 0 -1")
		client.Want("OK 1", database1, "PERSIST halved")
		wantDamaged("lost in 1: 68 of 100; ")
		if got := nodes["c"].Records(0, pagekey.RecoverySpace); got != 0 {
			t.Error("the partition says that no page is misplaced, although another log may have the lost one")
		}

		client.Want("OK 1", database1, "DEL lost")
		wantDamaged("")
		nodes["a"].Start()
		control.WaitInSync(t, 3)
		m, _ := control.Current()
		failOver(m.Partitions[0].Primary)
		await.True(t, "the partition records that no page is misplaced", func() bool {
			return nodes["a"].Records(0, pagekey.RecoverySpace) == 1
		})
	})
}
