//go:build amd64 || arm64

package filefaults

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var wideSweep = flag.Bool("wide-sweep", false, "TestFileFaults runs every fault with every error, on one node and on three")

// phase is a part of a node's life.
type phase string

const (
	// firstStart is on an empty disk. The node creates its cluster, or copies the data.
	firstStart phase = "first-start"
	// recovering is the start after a kill.
	recovering phase = "recovery"
	serving    phase = "serving"
	// supplying sends a returning replica the entries that it has missed.
	supplying phase = "catch-up"
	stopping  phase = "stop"
)

// sweep has the operations that a node does on each kind of file. The common ones
// fail on a single node, where no other copy can hide a loss. Those in replicated
// fail on the primary of three nodes. The rare ones need -wide-sweep.
// "sync+2" lets two syncs pass, and fails the third.
var sweep = []struct {
	phase                    phase
	file                     string
	common, replicated, rare string
}{
	{firstStart, "data-dir", "sync", "", "create open stat close"},
	{firstStart, "identity", "create write sync rename", "", "open stat remove close"},
	{firstStart, "lock", "", "", "create lock"},
	{firstStart, "raft-db", "create sync+7 truncate map+1", "", "write sync map lock stat sync+4 sync+6 sync+8 sync+10 sync+12 truncate+1"},
	{firstStart, "snapshots-dir", "", "", "create open read stat"},
	{firstStart, "log-dir", "create", "", "open read stat sync close"},
	{firstStart, "log", "write", "", "create open sync"},
	{firstStart, "values-dir", "", "", "create open read stat"},
	{firstStart, "values", "", "write", ""},
	{firstStart, "badger-dir", "", "", "create lock open read stat sync"},
	{firstStart, "manifest", "create rename", "", "write sync open close"},
	{firstStart, "key-registry", "write rename", "", "create open read stat"},
	{firstStart, "discard", "truncate", "", "create map stat"},
	{firstStart, "memtable", "truncate", "", "create map stat sync"},
	{firstStart, "vlog", "truncate", "", "create map stat"},

	{recovering, "data-dir", "", "", "open stat sync"},
	{recovering, "identity", "open read sync", "", "create write rename stat remove close"},
	{recovering, "addresses", "read", "", "open stat"},
	{recovering, "hooks", "read", "", "open stat"},
	{recovering, "token", "open", "", ""},
	{recovering, "lock", "lock", "", "create"},
	{recovering, "raft-db", "read write sync+2 sync+4 map", "sync+2", "create lock stat sync sync+6"},
	{recovering, "snapshots-dir", "read", "", "open stat"},
	{recovering, "snapshot-meta", "read", "", "open read+1 read+2 read+3"},
	{recovering, "snapshot-state", "read", "", "open"},
	{recovering, "log-dir", "read sync", "", "open stat close"},
	{recovering, "log", "open read truncate sync remove", "read", "create write stat close"},
	{recovering, "values-dir", "read", "", "open stat"},
	{recovering, "values", "open stat", "", ""},
	{recovering, "badger-dir", "read", "", "lock open stat sync"},
	{recovering, "marker", "", "", "stat"},
	{recovering, "badger-lock", "", "", "create write"},
	{recovering, "manifest", "open read truncate sync", "", "write stat"},
	{recovering, "key-registry", "read", "", "open stat"},
	{recovering, "discard", "map", "", "create stat"},
	{recovering, "memtable", "open read rename map truncate remove", "", "create stat sync close"},
	{recovering, "stale-memtable", "remove", "", ""},
	{recovering, "table", "open map", "", "create truncate sync stat"},
	{recovering, "vlog", "create open map truncate remove", "", "stat sync close"},

	{serving, "raft-db", "write sync sync+1", "write sync+1", ""},
	{serving, "snapshots-dir", "sync", "", "open read"},
	{serving, "snapshot", "create rename remove", "", "open read"},
	{serving, "snapshot-meta", "write sync", "", "create open read remove close"},
	{serving, "snapshot-state", "write sync", "", "create stat remove close"},
	{serving, "log-dir", "sync", "", "open stat close"},
	{serving, "log", "write sync rename", "write", ""},
	{serving, "values-dir", "sync", "", "open close"},
	{serving, "values", "create read write sync remove", "read write", "open close"},
	{serving, "badger-dir", "sync", "", "open stat close"},
	{serving, "memtable", "create truncate map sync remove", "sync", "stat close"},
	{serving, "table", "create truncate map sync", "", "stat"},
	{serving, "manifest", "write sync", "", ""},
	{serving, "marker", "create", "", "remove close"},
	{serving, "vlog", "sync", "", ""},
	{serving, "table-of-compaction", "create truncate map sync remove", "create", "stat close"},
	{serving, "manifest-of-compaction", "write sync", "write", ""},
	{serving, "badger-dir-of-compaction", "sync", "", "open"},

	{supplying, "log", "", "read", ""},

	{stopping, "raft-db", "", "", "close"},
	{stopping, "log", "", "", "close"},
	{stopping, "values", "", "", "close"},
	{stopping, "badger-dir", "", "", "open sync"},
	{stopping, "badger-lock", "", "", "remove"},
	{stopping, "memtable", "remove", "", "truncate close"},
	{stopping, "table", "create", "", "sync truncate map stat close"},
	{stopping, "manifest", "write", "", "sync close"},
	{stopping, "discard", "", "", "sync close"},
	{stopping, "vlog", "sync", "", "truncate close"},
}

// fileKinds names the files of a data directory. The first match counts.
var fileKinds = []struct{ pattern, kind string }{
	{"kv/log/*", "log"},
	{"kv/log", "log-dir"},
	{"kv/data/values/*", "values"},
	{"kv/data/values", "values-dir"},
	{"kv/data/*.sst", "table"},
	{"kv/data/*.mem", "memtable"},
	{"kv/data/*.stale", "stale-memtable"},
	{"kv/data/*.vlog", "vlog"},
	{"kv/data/MANIFEST*", "manifest"},
	{"kv/data/*KEYREGISTRY", "key-registry"},
	{"kv/data/DISCARD", "discard"},
	{"kv/data/UNCHECKED", "marker"},
	{"kv/data/LOCK", "badger-lock"},
	{"kv/data", "badger-dir"},
	{"raft/raft.db", "raft-db"},
	{"raft/snapshots/*/meta.json", "snapshot-meta"},
	{"raft/snapshots/*/state.bin", "snapshot-state"},
	{"raft/snapshots/*", "snapshot"},
	{"raft/snapshots", "snapshots-dir"},
	{"clusterkit.json*", "identity"},
	{"clusterkit.lock", "lock"},
	{"clusterkit-addresses.json*", "addresses"},
	{"clusterkit-hooks.json*", "hooks"},
	{"*token*", "token"},
	{".", "data-dir"},
}

// fileKind returns the kind of a file in the data directory, or else its name.
func fileKind(name string) string {
	for _, k := range fileKinds {
		if ok, _ := filepath.Match(k.pattern, name); ok {
			return k.kind
		}
	}
	return name
}

// fileOperation is one cell of the sweep.
type fileOperation struct {
	phase phase
	file  string
	op    inject.Op
}

func (o fileOperation) String() string { return fmt.Sprintf("%s,%s,%s", o.phase, o.file, o.op) }

// fileFault makes an operation fail once, on the first node of a cluster.
type fileFault struct {
	fileOperation
	errno syscall.Errno
	nodes int
	// after is the number of such operations that succeed first.
	after int
}

// otherErrors are those with which an operation can fail, besides EIO.
var otherErrors = map[inject.Op][]syscall.Errno{
	inject.Create: {syscall.ENOSPC, syscall.EMFILE},
	inject.Open:   {syscall.EMFILE},
	inject.Write:  {syscall.ENOSPC},
	inject.Sync:   {syscall.ENOSPC},
}

// fileFaults returns the faults of the sweep for a cluster of this size.
func fileFaults(nodes int, wide bool) (faults []fileFault) {
	for _, row := range sweep {
		ops := row.common
		if nodes > 1 {
			ops = row.replicated
		}
		if wide {
			ops += " " + row.common + " " + row.rare
		}
		for _, op := range slices.Compact(slices.Sorted(strings.FieldsSeq(ops))) {
			op, number, _ := strings.Cut(op, "+")
			after, _ := strconv.Atoi(number) // 0 without a number
			o := fileOperation{row.phase, row.file, inject.Op(op)}
			faults = append(faults, fileFault{o, syscall.EIO, nodes, after})
			for _, errno := range otherErrors[o.op] {
				if wide {
					faults = append(faults, fileFault{o, errno, nodes, after})
				}
			}
		}
	}
	return faults
}

// sweepClusters is how many clusters of each size run at once. They mostly wait for elections.
var sweepClusters = map[int]int{1: 6, 3: 2}

// TestFileFaults makes each kind of operation on each kind of file fail once. The node
// may go on, rebuild its copy, or end and be started again. It must lose nothing.
func TestFileFaults(t *testing.T) {
	need.FullSpeed(t)
	need.Met(t, inject.LacksForFileFaults())
	binary := gobuild.Program(t, "cmd/kvnode", smallFiles...)
	var (
		seen     sync.Map
		clusters sync.WaitGroup
	)
	for nodes, count := range sweepClusters {
		faults := fileFaults(nodes, *wideSweep)
		queue := make(chan fileFault, len(faults))
		for _, f := range faults {
			queue <- f
		}
		close(queue)
		for range count {
			clusters.Go(func() { sufferAll(t, binary, queue, &seen) })
		}
	}
	clusters.Wait()
	for _, f := range fileFaults(3, true) {
		seen.Delete(f.fileOperation)
	}
	var others []string
	for o := range seen.Range {
		others = append(others, fmt.Sprint(o))
	}
	slices.Sort(others)
	t.Logf("operations that were seen, but are not in the sweep: %s", others)
}

// sufferAll runs a subtest for each fault. They share one cluster until a subtest fails.
func sufferAll(t *testing.T, binary string, faults <-chan fileFault, seen *sync.Map) {
	var v *victim
	for f := range faults {
		passed := t.Run(fmt.Sprintf("%d,%v,%s,%d", f.nodes, f.fileOperation, unix.ErrnoName(f.errno), f.after), func(t *testing.T) {
			if v == nil {
				v = newVictim(t, binary, f.nodes, seen)
			}
			v.suffer(t, f)
		})
		if !passed {
			v.close(t)
			v = nil
		}
	}
	v.close(t)
}
