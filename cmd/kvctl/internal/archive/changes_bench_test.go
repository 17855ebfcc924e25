package archive

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const benchPartitions = 16

// randomLogs returns SETs of 100 bytes of text, to a million keys.
func randomLogs(random *rand.Rand, changes int) []api.LogChanges {
	logs := make([]api.LogChanges, benchPartitions)
	for range changes {
		key := random.IntN(1_000_000)
		value := fmt.Appendf(nil, "%050x%050x", random.Uint64(), random.Uint64())
		l := &logs[key%benchPartitions]
		l.Partition = key % benchPartitions
		l.Changes = append(l.Changes, api.Change{Key: fmt.Appendf(nil, "key:%012d", key), Value: value})
	}
	return logs
}

// newTestCopier returns a copier without a cluster, which appends the files that it writes to files.
func newTestCopier(to Place, partitions int, files *[]File) *copier {
	return &copier{
		source:   &bulk.Cluster{},
		to:       to,
		follower: newFollower(make([]Log, partitions)),
		afterFlush: func(_ context.Context, written []File) error {
			*files = append(*files, written...)
			return nil
		},
	}
}

// storeChanges writes one file with the changes of the logs.
func storeChanges(tb testing.TB, c *copier, logs []api.LogChanges) {
	tb.Helper()
	for _, l := range logs {
		if err := c.add(l); err != nil {
			tb.Fatal(err)
		}
	}
	if err := c.flush(tb.Context()); err != nil {
		tb.Fatal(err)
	}
}

// BenchmarkFollow measures the way of a change from a decoded response into a file.
func BenchmarkFollow(b *testing.B) {
	const changes = 50_000
	logs := randomLogs(rand.New(rand.NewPCG(1, 0)), changes)
	c := newTestCopier(directory(b.TempDir()), benchPartitions, new([]File))
	b.ReportAllocs()
	for b.Loop() {
		storeChanges(b, c, logs)
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*changes), "ns/change")
}

// BenchmarkRestore measures the way of a change from its file to the records that a restore writes.
func BenchmarkRestore(b *testing.B) {
	for _, size := range []struct{ files, changes int }{{10, 50_000}, {1000, 10}} {
		b.Run(fmt.Sprintf("%d files", size.files), func(b *testing.B) {
			place, random := directory(b.TempDir()), rand.New(rand.NewPCG(1, 0))
			var files []File
			c := newTestCopier(place, benchPartitions, &files)
			for range size.files {
				storeChanges(b, c, randomLogs(random, size.changes))
			}
			b.ReportAllocs()
			for b.Loop() {
				applyChanges(b, place, files, benchPartitions, func(bulk.Record) {})
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*size.files*size.changes), "ns/change")
		})
	}
}

// applyChanges calls use for the records that result from the changes, if all partitions were empty.
func applyChanges(tb testing.TB, place Place, files []File, partitions int, use func(bulk.Record)) {
	tb.Helper()
	empty, err := writeLines(tb.Context(), place, "empty", files[0].Taken, recordLines, func(func(bulk.Record, error) bool) {})
	if err != nil {
		tb.Fatal(err)
	}
	set, err := readChanges(tb.Context(), place, files, make([]int, partitions), "")
	if err != nil {
		tb.Fatal(err)
	}
	defer set.close()
	for p := range partitions {
		for r, err := range set.applyTo(tb.Context(), place, empty, p) {
			if err != nil {
				tb.Fatal(err)
			}
			use(r)
		}
	}
}
