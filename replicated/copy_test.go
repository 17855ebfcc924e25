package replicated

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// values is a state machine with much data: a command sets the value of its key.
type values map[string][]byte

func newValues() values { return values{} }

func (v values) Apply(c Command) ([]byte, error) {
	v[c.Key] = c.Data
	return nil, nil
}

func (v values) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(v) }
func (v values) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(&v) }

// onePartition is the configuration of the tests that look into the files.
var onePartition = clusterkit.Config{PartitionCount: 1}

// fill writes 24 values of this size, and returns the four that are left. With a sixteenth of a
// file of the log or more, that is more than the log keeps.
func fill(c *cluster[values], size int) values {
	c.t.Helper()
	want := values{}
	for i := range 24 {
		key := fmt.Sprintf("key-%d", i%4)
		want[key] = bytes.Repeat([]byte{byte(i)}, size)
		if _, err := c.store("node-1").Update(context.Background(), key, want[key]); err != nil {
			c.t.Fatal(err)
		}
	}
	return want
}

// has reports whether the copy of partition-0 on a node, which need not be the primary,
// has these values.
func has(s *Store[values], want values) bool {
	return holds(s, func(v values) bool { return maps.EqualFunc(v, want, bytes.Equal) })
}

// received returns the state of the copy that a node receives.
func received(s *Store[values]) engine.Copy {
	if copies, _ := s.node.Copies(); len(copies) == 1 {
		return copies[0]
	}
	return engine.Copy{}
}

func TestCopyContinuesAfterARestart(t *testing.T) {
	short.Skip(t)
	restartDuringACopy(t, 128<<10)
}

func TestCopyOfTheLargestValuesContinuesAfterARestart(t *testing.T) {
	short.Heavy(t)
	useFullSegments(t)
	restartDuringACopy(t, MaxDataBytes)
}

// restartDuringACopy adds a node that gets a snapshot, because the log no longer reaches back. The
// node restarts in the middle, and must continue where it was. size is that of each value.
func restartDuringACopy(t *testing.T, size int) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, onePartition, newValues, Options{CopyBytesPerSecond: int64(size / 2)})
		c.WaitHealthy()
		want := fill(c, size)
		half := uint64(len(want) * size / 2)
		c.Add("node-3")
		c.Eventually("half a copy", func() bool { return received(c.store("node-3")).Bytes > half })
		c.Stop("node-3")
		c.Restart("node-3")
		c.Eventually("the copy to continue", func() bool { return received(c.store("node-3")).Resumed > half })
		c.WaitHealthy()
		if !has(c.store("node-3"), want) {
			t.Error("the new copy has other values")
		}
	})
}

// flip changes one bit in the middle of a file.
func flip(t *testing.T, name string) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 4
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A node that finds its snapshot damaged when it starts copies it from the others. They
// notice that their own file is damaged, and write it again.
func TestDamagedSnapshotsAreReplaced(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, onePartition, newValues, Options{})
		c.WaitHealthy()
		want := fill(c, 64<<10)
		c.Kill("node-3")
		for _, id := range []string{"node-1", "node-2", "node-3"} {
			flip(t, c.snapshot(id))
		}
		c.Restart("node-3")
		if c.store("node-3").machines.Damaged(0) == nil {
			t.Fatal("node-3 trusts a damaged snapshot")
		}
		c.Eventually("another snapshot", func() bool { return c.store("node-3").machines.Damaged(0) == nil })
		c.WaitHealthy()
		if !has(c.store("node-3"), want) {
			t.Error("the new copy has other values")
		}
	})
}

// wrong is a state machine whose answer is different on each copy.
type wrong struct {
	values
	copy int64
}

func (w wrong) Apply(Command) ([]byte, error) { return fmt.Append(nil, w.copy), nil }

func TestCopiesThatDifferAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var copies atomic.Int64
		c := newCluster(t, 3, onePartition, func() wrong { return wrong{values{}, copies.Add(1)} }, Options{})
		c.WaitHealthy()
		if _, err := c.store("node-1").Update(context.Background(), "key", nil); err != nil {
			t.Fatal(err)
		}
		c.Eventually("a report", func() bool { return strings.Contains(c.log.String(), "make Apply depend only on") })
	})
}

// A partition returns to a node before the node has deleted its earlier copy.
func TestPartitionReturnsEarly(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		config := onePartition
		config.ReplicationFactor = 2
		c := newCluster(t, 3, config, newValues, Options{CopyBytesPerSecond: 64 << 10})
		c.WaitHealthy()
		want := fill(c, 64<<10)
		p := c.Map().Partitions[0]
		left, other := p.InSync[1].Node, ""
		for _, n := range c.Nodes() {
			if _, has := c.Map().CurrentMember(&p, n.GetMyNodeID()); !has {
				other = n.GetMyNodeID()
			}
		}
		s := c.store(left)
		busy := make(chan struct{})
		s.machines.queues[0].add(func() { <-busy })

		move := func(from, to string) {
			t.Helper()
			if _, err := c.Node("node-1").Relocate(context.Background(), 0, clusterkit.Relocation{From: from, To: to}); err != nil {
				t.Fatal(err)
			}
		}
		move(left, other)
		c.WaitHealthy()
		move(other, left)
		c.Eventually("a migration that begins", func() bool { return received(s).Phase != "" })
		time.Sleep(time.Second)
		if s.node.Replica(0) != nil {
			t.Error("the new replica exists beside the earlier data, whose digest it could report")
		}
		close(busy)
		c.WaitHealthy()
		if !has(s, want) {
			t.Error("the copy that returned has other values")
		}
		if err := s.node.Failure(); err != nil {
			t.Error(err)
		}
	})
}

// A copy that was found wrong stays so after a restart, also if all of its commands are
// still in the log.
func TestWrongCopyIsReplacedAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, onePartition, newValues, Options{})
		c.WaitHealthy()
		want := values{"key": []byte("value")}
		if _, err := c.store("node-1").Update(context.Background(), "key", want["key"]); err != nil {
			t.Fatal(err)
		}
		c.store("node-3").machines.MarkCorrupt(0, 0, "it differs")
		c.Kill("node-3")
		if _, err := os.Stat(c.snapshot("node-3")); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("node-3 has written a snapshot: %v", err)
		}
		c.Restart("node-3")
		if err := c.store("node-3").machines.Damaged(0); !errors.Is(err, engine.ErrCorrupt) {
			t.Fatalf("node-3 trusts its copy: %v", err)
		}
		c.Eventually("another copy", func() bool { return c.store("node-3").machines.Damaged(0) == nil })
		c.WaitHealthy()
		if !has(c.store("node-3"), want) {
			t.Error("the new copy has other values")
		}
	})
}

// The engine may attach a new replica before it deletes the data of the earlier one. The
// new one must not start with them.
func TestNewReplicaStartsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, onePartition, newValues, Options{})
		c.WaitHealthy()
		s := c.store("node-1")
		if _, err := s.Update(context.Background(), "key", make([]byte, minSaveBytes)); err != nil {
			t.Fatal(err)
		}
		c.Eventually("a snapshot", func() bool { return s.machines.Checkpoints()[0].LSN > 0 })
		earlier := s.machines.active[0]
		m, _ := s.machines.Attach(earlier.replica).(*machine[values])
		earlier.AfterApplied(func() {
			if err := s.machines.Drop(0); err != nil {
				t.Error(err)
			}
		})
		m.Commit([]partition.Entry{{Epoch: 1, LSN: 1}})
		executed := make(chan struct{})
		m.AfterApplied(func() { close(executed) })
		<-executed
		if len(m.state.app) > 0 || m.done.LSN != 1 || s.machines.active[0] != m {
			t.Errorf("the new replica has %d keys at %v", len(m.state.app), m.done)
		}
	})
}
