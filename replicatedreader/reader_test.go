package replicatedreader_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/replicatedreader"
)

// listing returns the size and the time of the last change of each file and directory.
func listing(t *testing.T, root string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			files[path] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return err
	}))
	return files
}

// flip changes one bit in each file.
func flip(t *testing.T, offset int64, files ...string) {
	t.Helper()
	for _, name := range files {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		must(t, err)
		var b [1]byte
		_, err = f.ReadAt(b[:], offset)
		must(t, err)
		b[0] ^= 1
		_, err = f.WriteAt(b[:], offset)
		must(t, err)
		must(t, f.Close())
	}
}

func TestEveryReleaseOpensWithAllAcknowledgedCommands(t *testing.T) {
	for _, release := range releases {
		for _, name := range []string{release + "-stopped", release + "-killed"} {
			t.Run(name, func(t *testing.T) {
				g := extract(t, name)
				before := listing(t, g.root)
				first := g.expectRead(g.dirs...)
				if again := g.expectRead(g.dirs[2], g.dirs[1], g.dirs[0]); !maps.Equal(first, again) {
					t.Error("another order of the directories gives other accounts")
				}
				if !maps.Equal(before, listing(t, g.root)) {
					t.Error("Read has changed the directories")
				}
			})
		}
	}
}

func TestANodeMayBeMissingIfTheOthersProveThatTheyHaveAllData(t *testing.T) {
	g := extract(t, "0.6.0-killed")
	g.expectRead(g.dirs[0], g.dirs[1])
	g.expectRead(g.dirs[0], g.dirs[2])
	g.expectRead(g.dirs[1], g.dirs[2])
	// The map of node-1 shows it in sync, but the others have continued without it.
	g.expectError("add the directories of node-2, node-3", g.dirs[0])
	g.expectError("add the directories of node-1, node-3", g.dirs[1])
}

func TestWrongDirectoriesAreNamed(t *testing.T) {
	g := extract(t, "0.1.0-stopped")
	g.expectError("no directories")
	g.expectError("no such file or directory: name the DataDir", filepath.Join(g.root, "node-4"))
	g.expectError("no data of package replicated", g.root)
	g.expectError("name each node once", g.dirs[0], g.dirs[1], g.dirs[1])
	g.expectError("another cluster", g.dirs[0], g.dirs[1], extract(t, "0.1.0-killed").dirs[2])

	lock, err := os.Open(filepath.Join(g.dirs[1], "clusterkit.lock"))
	must(t, err)
	defer lock.Close()
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	g.expectError("stop its node", g.dirs...)
}

func TestACopyNeedsAllButTheLockFile(t *testing.T) {
	g := extract(t, "0.6.0-stopped")
	for _, file := range g.files("*/clusterkit.lock") {
		must(t, os.Remove(file))
	}
	g.expectRead(g.dirs...)

	must(t, os.RemoveAll(filepath.Join(g.dirs[0], "raft")))
	g.expectError("needs the whole DataDir", g.dirs...)
}

func TestCorruptSnapshotsAreNeverUsed(t *testing.T) {
	const inHeader, inBody = 14, 200
	for name, corrupt := range map[string]func(t *testing.T, file string){
		"header":  func(t *testing.T, file string) { flip(t, inHeader, file) },
		"body":    func(t *testing.T, file string) { flip(t, inBody, file) },
		"cut":     func(t *testing.T, file string) { must(t, os.Truncate(file, inHeader)) },
		"missing": func(t *testing.T, file string) { must(t, os.Remove(file)) },
		"marked":  func(t *testing.T, file string) { must(t, os.WriteFile(file+".damaged", []byte("it differs"), 0o600)) },
	} {
		t.Run(name, func(t *testing.T) {
			g := extract(t, "0.1.0-killed")
			for _, file := range g.files("node-2/replicated/state/*.snapshot") {
				corrupt(t, file)
			}
			// Without node-2, the result cannot depend on whether that node had the longest log.
			g.expectRead(g.dirs[0], g.dirs[2])
			for _, file := range g.files("node-3/replicated/state/*.snapshot") {
				corrupt(t, file)
			}
			g.expectError("leave this directory out", g.dirs...) // node-1 is intact, but outdated
		})
	}
}

func TestAnEqualReplicaReplacesACorruptOne(t *testing.T) {
	g := extract(t, "0.6.0-stopped")
	flip(t, 200, g.files("node-2/replicated/state/partition-0.snapshot*")...)
	g.expectRead(g.dirs...)
}

func TestALogThatLacksWritesIsRejected(t *testing.T) {
	for name, corrupt := range map[string]func(g *golden, segments []string){
		"corrupt":  func(g *golden, segments []string) { flip(g.t, 100, segments[0]) },
		"cut":      func(g *golden, segments []string) { must(g.t, os.Truncate(segments[len(segments)-2], 0)) },
		"all gone": func(g *golden, segments []string) { must(g.t, os.RemoveAll(filepath.Dir(segments[0]))) },
	} {
		t.Run(name, func(t *testing.T) {
			g := extract(t, "0.6.0-killed")
			corrupt(g, g.files("node-2/replicated/log/*.wal"))
			g.expectError("wal: corrupt", g.dirs...)
			if _, err := readAll(g.dirs...); strings.Contains(fmt.Sprint(err), "accept-loss") {
				t.Errorf("the error advises to give up writes that the other nodes have: %v", err)
			}
			g.expectRead(g.dirs[0], g.dirs[2])
		})
	}
}

func TestAcknowledgedCommandsInQuarantineAreReported(t *testing.T) {
	g := extract(t, "0.6.0-killed")
	dir, err := quarantine.Open(filepath.Join(g.dirs[0], "replicated", "quarantine"))
	must(t, err)
	save := func(replica quarantine.Replica) {
		replica.ID = dir.Add(replica)
		must(t, dir.Save(replica, func(*quarantine.Writer) error { return nil }))
	}
	save(quarantine.Replica{Partition: 0, Loss: quarantine.Unlikely}) // as after most crashes
	g.expectRead(g.dirs...)
	save(quarantine.Replica{Partition: 1, Loss: quarantine.Certain})
	g.expectError("continued without acknowledged commands", g.dirs...)
}

// withFee is a later version of the ledger, whose Apply has other results.
type withFee struct{ ledger }

func (l withFee) Apply(c replicatedreader.Command) ([]byte, error) {
	account := l.ledger[c.Key]
	account.Balance--
	l.ledger[c.Key] = account
	return l.ledger.Apply(c)
}

func TestChangedLogicReadsOnlyWhatNeedsNoReplay(t *testing.T) {
	read := func(g *golden) (ledger, error) {
		all := ledger{}
		create := func() withFee { return withFee{ledger{}} }
		err := replicatedreader.Read(g.dirs, create, func(_ int, state withFee) error {
			maps.Copy(all, state.ledger)
			return nil
		})
		return all, err
	}
	if _, err := read(extract(t, "0.6.0-killed")); err == nil || !strings.Contains(err.Error(), "use the logic that wrote the log") {
		t.Errorf("after a kill, Read returns %v", err)
	}
	stopped := extract(t, "0.6.0-stopped")
	all, err := read(stopped)
	must(t, err)
	stopped.expect(all)
}
