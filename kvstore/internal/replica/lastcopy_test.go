package replica_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var damageSeeds = flag.Uint64("damage-seeds", 70, "number of damaged disks in TestDamageNeverHidesWritesOfTheLastCopy")

// lastCopy is the disk of a cluster's only node, with what that node has acknowledged.
type lastCopy struct {
	name  string
	image diskImage
	// want has "" for a key that was deleted.
	want map[string]string
}

// writeSome sets and deletes keys, with values for Badger and for the value log.
func writeSome(p *storetest.Node, want map[string]string, random *rand.Rand) {
	for range 40 {
		key := fmt.Sprint("old ", random.IntN(storetest.Filled))
		if random.IntN(5) == 0 && want[key] != "" {
			p.Delete(key)
			want[key] = ""
			continue
		}
		want[key] = strings.Repeat(fmt.Sprint(random.Uint32(), " "), 1+random.IntN(2)*10)
		p.Set(key, want[key])
	}
}

// lastCopies returns disks after a crash and after a stop. Their writes are in the log, in the
// storage, or in both.
func lastCopies(t *testing.T) (copies []lastCopy) {
	random := rand.New(rand.NewPCG(1, 1))
	want := map[string]string{}
	keep := func(name string, p *storetest.Node) {
		copies = append(copies, lastCopy{name, readImage(t, p.Dir), maps.Clone(want)})
	}

	young := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
	young.StoreAfter = time.Hour
	young.Start()
	writeSome(young, want, random)
	keep("crashed before it stored anything", young)
	young.Kill()

	_, nodes := storetest.SecondEpoch(t, "a")
	old := nodes["a"]
	storetest.Fill(t, old)
	for i := range storetest.Filled {
		want[fmt.Sprint("old ", i)] = fmt.Sprint(i)
	}
	for range 3 {
		old.Kill()
		old.Start()
		writeSome(old, want, random)
		old.WaitApplied()
	}
	keep("crashed", old)
	old.Kill()
	old.StoreAfter = time.Hour
	old.Start()
	writeSome(old, want, random)
	old.Kill()
	keep("stopped", old)
	return copies
}

// newLastCopy returns the only node of a cluster, with this disk. It has not been started.
func newLastCopy(t *testing.T, image diskImage) *storetest.Node {
	c := storetest.NewControl(t, 1, "a")
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		p.Epoch = 100
		return true
	})
	p := storetest.NewNode(t, c, "a")
	image.writeTo(t, p.Dir)
	return p
}

// tryStart starts the node as one that has run before, or returns why it refuses its disk.
func tryStart(p *storetest.Node) error {
	p.Cluster.HasRun = true
	return p.TryStart()
}

// readAll fails the test if a key has a wrong value, or is wrongly absent. It returns the number of
// keys that are answered with an error.
func readAll(p *storetest.Node, want map[string]string) (refused int) {
	p.T.Helper()
	await.True(p.T, "the node serves, or knows that it cannot", func() bool {
		reason := p.Core.Engine.Blocked(0)
		return reason == "" || strings.Contains(reason, "corrupted") || p.Core.Engine.Failure() != nil
	})
	if p.Core.Engine.Replica(0) == nil || p.Core.Engine.Failure() != nil {
		return len(want)
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		got, err := p.Batches.Get(storetest.Context(p.T), route.Client{}, []byte(name))
		switch {
		case err != nil && !errors.Is(err, api.ErrNotFound):
			refused++
		case string(got.Value) != want[name]:
			p.T.Fatalf("%s is %.30q (%v), want %.30q; the warnings are %q", name, got.Value, err, want[name], p.Core.Engine.Warnings())
		}
	}
	return refused
}

// victimPatterns name the files that are damaged together.
var victimPatterns = []string{"log", "data", "data/values", "data/*.sst", "data/[0-9A-Z]*", "*"}

// chooseVictims returns one file, or the files of a pattern.
func chooseVictims(image diskImage, random *rand.Rand) (pattern string, victims diskImage) {
	switch random.IntN(4) {
	case 0:
		pattern = victimPatterns[random.IntN(len(victimPatterns))]
	case 1:
		segments := image.matching("log").names()
		pattern = segments[random.IntN(len(segments))]
	default:
		pattern = image.names()[random.IntN(len(image))]
	}
	return pattern, image.matching(pattern)
}

// Whatever happens to its files, the last copy never answers with an earlier state. If it refuses to
// start, it destroys nothing: with the files put back, it has all keys.
//
// The test runs outside a bubble, because Badger leaves goroutines behind when it refuses a directory.
func TestDamageNeverHidesWritesOfTheLastCopy(t *testing.T) {
	need.FullSpeed(t)
	copies := lastCopies(t)
	for seed := range *damageSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			disk := copies[random.IntN(len(copies))]
			pattern, victims := chooseVictims(disk.image, random)
			damage := fileDamages[random.IntN(len(fileDamages))]
			t.Logf("%s, and %s is %s", disk.name, pattern, damage.name)
			damaged := disk.image.damaged(victims, damage, random)
			p := newLastCopy(t, damaged)

			refusal := tryStart(p)
			if refusal == nil {
				refused := readAll(p, disk.want)
				t.Logf("started, and refuses %d keys", refused)
				if refused > 0 && len(p.Core.Engine.Warnings()) == 0 && p.Core.Engine.Failure() == nil {
					if readAll(p, disk.want) > 0 { // the WAL may have repaired the keys meanwhile
						t.Error("the status is healthy")
					}
				}
				return
			}
			t.Log("refused: ", refusal)
			if tryStart(p) == nil {
				t.Fatal("the second start succeeds")
			}
			wantUnchanged(t, p.Dir, damaged.matching("log"))
			wantUnchanged(t, p.Dir, damaged.matching("data/*.sst"))
			wantUnchanged(t, p.Dir, damaged.matching("data/values"))
			if pattern == "*" {
				return // nothing of the disk would be left
			}
			victims.writeTo(t, p.Dir)
			noError(t, tryStart(p))
			if refused := readAll(p, disk.want); refused > 0 {
				t.Errorf("with the files put back, %d keys are refused", refused)
			}
		})
	}
}

func wantUnchanged(t *testing.T, dir string, files diskImage) {
	t.Helper()
	for name, f := range files {
		now, err := readFile(filepath.Join(dir, name))
		if !f.unreadable && (err != nil || now.size != f.size || !bytes.Equal(now.used, bytes.TrimRight(f.used, "\x00"))) {
			t.Errorf("the node has changed %s: %v", name, err)
		}
	}
}

func TestLastCopyGoesOnOnlyWhenItsLossIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
		p.StoreAfter = time.Hour
		p.Start()
		p.Set("key", "value")
		image := readImage(t, p.Dir)
		flipped := fileDamages[len(fileDamages)-1]
		p = newLastCopy(t, image.damaged(image.matching("log"), flipped, rand.New(rand.NewPCG(1, 1))))

		consent := filepath.Join(p.Dir, "log.accept-loss")
		if err := tryStart(p); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), consent) {
			t.Fatalf("the node starts with %v", err)
		}
		noError(t, os.WriteFile(consent, nil, 0o600))
		p.Start()
		p.WantAbsent("key")
		if warnings := strings.Join(p.Core.Engine.Warnings(), "\n"); !strings.Contains(warnings, "lost acknowledged writes") {
			t.Errorf("the warnings are %q", warnings)
		}
		kept := readImage(t, filepath.Join(p.Dir, "log.damaged"))
		if len(kept) != 1 || !bytes.Contains(kept[kept.names()[0]].used, []byte("value")) {
			t.Errorf("the damaged segment is not among %v", kept.names())
		}
	})
}

// The log remembers whether other nodes have its writes, because the node has no map when it opens.
func TestLostLogIsRepairedOnlyWhileOtherCopiesAreInSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b")
		c.Update(func(m *clusterkit.Map) { m.Config.MinInSync = 1 })
		nodes := storetest.Start(t, c, "a", "b")
		a := nodes["a"]
		a.Set("key", "on both")
		a.Kill()
		noError(t, os.RemoveAll(filepath.Join(a.Dir, "log")))
		a.Start()
		a.Want("key", "on both")
		c.WaitInSync(t, 2)
		c.Elect(t, "a")

		nodes["b"].Kill()
		c.Depose("b")
		c.WaitInSync(t, 1)
		overwrite(a, "key", "only on a")
		a.Kill()
		noError(t, os.RemoveAll(filepath.Join(a.Dir, "log")))
		if err := tryStart(a); !errors.Is(err, clusterkit.ErrDataDir) {
			t.Errorf("the node starts with %v", err)
		}
	})
}
