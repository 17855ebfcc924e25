package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// faultyPlace is a directory that opens files with a delay, and creates none while it has a failure.
type faultyPlace struct {
	directory
	delay   time.Duration
	failure error
}

func (p *faultyPlace) open(ctx context.Context, name string) (io.ReadCloser, error) {
	<-time.After(p.delay)
	return p.directory.open(ctx, name)
}

func (p *faultyPlace) create(ctx context.Context, name string, write func(io.Writer) error) error {
	if p.failure != nil {
		return p.failure
	}
	return p.directory.create(ctx, name, write)
}

// followEndlessLogs lets the copier follow all partitions. Each entry of their logs sets a new key to the value.
func followEndlessLogs(c *copier, value []byte) {
	for p := range c.reached {
		c.reached[p] = api.LogPosition{Epoch: 1}
	}
	c.cluster.Call = func(_ context.Context, _, _ string, body, answer any) error {
		want := body.(api.ChangesRequest).Logs[0]
		l := api.LogChanges{Partition: want.Partition, Reached: api.LogPosition{Epoch: 1, LSN: want.After.LSN + 1}}
		if want.After.Epoch != 0 {
			l.Changes = []api.Change{{Key: fmt.Append(nil, l.Partition, l.Reached), Value: value}}
		}
		answer.(*api.ChangesAnswer).Logs = []api.LogChanges{l}
		return nil
	}
}

func TestPendingChangesStayBoundedWhileTheDestinationFails(t *testing.T) {
	var files []File
	place := &faultyPlace{directory: directory(t.TempDir()), failure: errors.New("the disk is full")}
	c := newTestCopier(place, 1, &files)
	value := make([]byte, flushBytes/4)
	followEndlessLogs(c, value)
	var err error
	for range 10 {
		err = c.readLogs(t.Context(), nil)
	}
	if !errors.Is(err, place.failure) || c.size > flushBytes+len(value) {
		t.Fatalf("%d bytes are pending, and the error is %v", c.size, err)
	}
	place.failure = nil
	read := int(c.reached[0].LSN)
	if err := c.readLogs(t.Context(), nil); err != nil || len(files) != 1 || files[0].Keys != read {
		t.Errorf("after %d changes, the files are %v, and the error is %v", read, files, err)
	}
}

func TestARestartedLogLeavesNothingToFlush(t *testing.T) {
	var files []File
	c := newTestCopier(directory(t.TempDir()), 2, &files)
	followEndlessLogs(c, []byte("v"))
	if err := errors.Join(c.readLogs(t.Context(), nil), c.readLogs(t.Context(), nil)); err != nil {
		t.Fatal(err)
	}
	both := c.size
	if err := c.startLog(t.Context(), 0); err != nil || both == 0 || c.size != both/2 {
		t.Fatalf("%d of %d bytes are pending, and the error is %v", c.size, both, err)
	}
	if err := errors.Join(c.startLog(t.Context(), 1), c.flush(t.Context())); err != nil || len(files) > 0 {
		t.Errorf("the files are %v, and the error is %v", files, err)
	}
}

func TestAChangeThatCannotBeStoredIsNotSkipped(t *testing.T) {
	c := newTestCopier(directory(t.TempDir()), 1, new([]File))
	err := c.add(api.LogChanges{Reached: api.LogPosition{Epoch: 1, LSN: 1}, Changes: []api.Change{{Key: []byte("k"), Type: "unknown"}}})
	if err == nil || c.reached[0].LSN != 0 {
		t.Errorf("the log is read up to %v, and the error is %v", c.reached[0], err)
	}
}

func TestFilesAreReadAheadButAppliedInOrderAndVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, count = 3, 3*aheadFiles + 1
		source := rand.NewChaCha8([32]byte{1})
		random := rand.New(source)
		place := &faultyPlace{directory: directory(t.TempDir()), delay: time.Second}
		var files []File
		c := newTestCopier(place, partitions, &files)
		want := map[string]string{}
		for i := range count {
			var logs []api.LogChanges
			for j := range 10 {
				key := random.IntN(100)
				change := api.Change{Database: random.IntN(2), Key: fmt.Append(nil, key), Value: fmt.Appendln(nil, i, j), Deleted: random.IntN(3) == 0}
				if i == aheadFiles/2 && j == 0 {
					change = api.Change{Key: []byte("large"), Value: make([]byte, 2*aheadBytes)}
					_, _ = source.Read(change.Value) // it never fails
				}
				id := identity(bulk.Record{Database: change.Database, Key: string(change.Key)})
				want[id] = string(change.Value)
				if change.Deleted {
					delete(want, id)
				}
				logs = append(logs, api.LogChanges{Partition: key % partitions, Changes: []api.Change{change}})
			}
			storeChanges(t, c, logs)
		}

		began := time.Now()
		got, records := map[string]string{}, 0
		applyChanges(t, place, files, partitions, func(r bulk.Record) {
			got[identity(r)] = string(r.Value)
			records++
		})
		if !maps.Equal(got, want) || records != len(want) {
			t.Errorf("the %d records differ from the %d last values", records, len(want))
		}
		if took := time.Since(began); took > count/4*place.delay {
			t.Errorf("%d files took %v", count, took)
		}

		path := func(i int) string { return filepath.Join(string(place.directory), files[i].Name) }
		if err := os.Rename(path(count-2), path(count-3)); err != nil {
			t.Fatal(err)
		}
		for complaint, files := range map[string][]File{files[count-3].Name + " in " + place.String() + " is corrupted": files, "cannot read": files[count-2:]} {
			if _, err := readChanges(t.Context(), place, files, make([]int, partitions), ""); err == nil || !strings.Contains(err.Error(), complaint) {
				t.Errorf("got %v, want %q", err, complaint)
			}
		}
	})
}

func TestBuffersKeepTheirBytesInBoundedMemory(t *testing.T) {
	const memory, names = 1000, 50
	random := rand.New(rand.NewPCG(1, 0))
	b := newBuffers[int](memory)
	defer b.close()
	want := make([][]byte, names)
	for i := range 20_000 {
		name := i / 500 // one buffer after the other is busy
		if random.IntN(10) == 0 {
			name = random.IntN(names - 1)
		}
		data := fmt.Append(nil, i)
		want[name] = append(want[name], data...)
		if err := b.add(name, data); err != nil {
			t.Fatal(err)
		}
	}
	held := 0
	for name := range names {
		held += cap(b.tails[name])
		if got, err := io.ReadAll(b.reader(name)); err != nil || !bytes.Equal(got, want[name]) || b.has(name) != (len(got) > 0) {
			t.Errorf("buffer %d has %d bytes, want %d: %v", name, len(got), len(want[name]), err)
		}
	}
	if held > 4*memory {
		t.Errorf("the buffers hold %d bytes of memory", held)
	}
}

func TestLogsThatGrowFasterThanTheyAreReadDoNotHoldUpACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var files []File
		c := newTestCopier(directory(t.TempDir()), 3, &files)
		followEndlessLogs(c, nil)
		respond := c.cluster.Call
		c.cluster.Call = func(ctx context.Context, method, path string, body, answer any) error {
			<-time.After(followEvery)
			err := errors.Join(ctx.Err(), respond(ctx, method, path, body, answer))
			answer.(*api.ChangesAnswer).Logs[0].More = true
			return err
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.readLogs(ctx, nil); err != nil || c.reached[2].LSN == 0 {
			t.Errorf("the logs were read to %v, and the error is %v", c.reached, err)
		}
	})
}
