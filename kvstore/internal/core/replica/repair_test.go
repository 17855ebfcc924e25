package replica_test

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// numbers returns consecutive 64-bit numbers in their encoding on disk.
func numbers(all ...uint64) (b []byte) {
	for _, n := range all {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

var (
	// FilledValue is part of the value header of "old 250". storedCheckpoint is
	// part of the checkpoint. fill writes both.
	FilledValue      = numbers(1, 251)
	FilledCheckpoint = numbers(1, Filled, Filled)
)

// Damage changes these bytes on the disk of a node that is down.
func (p *Node) Damage(what []byte) {
	p.T.Helper()
	tables, err := filepath.Glob(filepath.Join(p.Dir, "data", "*.sst"))
	if err != nil {
		p.T.Fatal(err)
	}
	found := false
	for _, name := range tables {
		b, err := os.ReadFile(name)
		if err != nil {
			p.T.Fatal(err)
		}
		for at := bytes.Index(b, what); at >= 0; at = bytes.Index(b, what) {
			b[at+len(what)-1] ^= 0x40
			found = true
		}
		if err := os.WriteFile(name, b, 0o600); err != nil {
			p.T.Fatal(err)
		}
	}
	if !found {
		p.T.Fatalf("%x is in none of %d tables", what, len(tables))
	}
}

// Replicated returns a cluster of three nodes that all have a partition on
// disk. Everything is committed, and the logs are empty. Node a is the primary.
func Replicated(t *testing.T) (*Control, map[string]*Node) {
	t.Helper()
	c, nodes := SecondEpoch(t, "a", "b", "c")
	for _, p := range nodes {
		Fill(t, p)
	}
	return c, nodes
}

// WaitRebuilt waits until the copy on a node has been assigned again and is in
// sync.
func (c *Control) WaitRebuilt(t *testing.T, id string) {
	t.Helper()
	c.WaitFor(t, "the copy on "+id+" is made anew", func(m *clusterkit.Map) bool {
		member, ok := m.Partitions[0].MemberOf(id)
		return ok && member.Incarnation > 1 && m.Partitions[0].IsInSync(member)
	})
}

// A damaged copy is fetched from the other nodes again. This holds for a
// replica and for the primary, and for a damaged value and a damaged
// checkpoint.
func TestDamagedCopiesAreMadeAnew(t *testing.T) {
	short.Skip(t)
	for name, what := range map[string][]byte{"value": FilledValue, "checkpoint": FilledCheckpoint} {
		for _, victim := range []string{"a", "b"} {
			t.Run(name+" on "+victim, func(t *testing.T) {
				c, nodes := Replicated(t)
				nodes[victim].Damage(what)
				for _, p := range nodes {
					p.Start()
				}
				nodes["c"].Set("new", "1")
				c.WaitRebuilt(t, victim)
				nodes["c"].Set("newer", "2")
				wantKept(t, c, nodes[victim])
				m, _ := c.Current()
				if again, _ := m.Partitions[0].MemberOf(victim); !m.Partitions[0].IsInSync(again) {
					t.Errorf("%s has left again: %+v", victim, m.Partitions[0])
				}
			})
		}
	}
}

// The last complete copy is kept. It continues to serve the undamaged data.
func TestTheLastCopyIsKept(t *testing.T) {
	_, nodes := SecondEpoch(t, "a")
	a := nodes["a"]
	Fill(t, a)
	a.Damage(FilledValue)
	a.Start()
	a.Set("new", "1")
	Eventually(t, "the damage is known", func() bool {
		_, err := a.Request(t.Context(), http.MethodGet, "old 250", "")
		return err != nil && strings.Contains(err.Error(), "corrupt")
	})
	a.Want("old 251", "251")
	a.Want("new", "1")
	a.Set("old 250", "mended")
	a.Want("old 250", "mended")
	if err := a.Core.Engine.Failure(); err != nil {
		t.Error(err)
	}
}

// If the process ends while a copy is rebuilt, the next process continues.
func TestMakingACopyAnewSurvivesCrashes(t *testing.T) {
	short.Skip(t)
	c, nodes := Replicated(t)
	b := nodes["b"]
	b.Damage(FilledValue)
	for _, p := range nodes {
		p.Start()
	}
	c.WaitFor(t, "the copy has left the in-sync set", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 2 })
	for range 4 {
		b.Kill()
		b.Start()
	}
	c.WaitRebuilt(t, "b")
	c.Elect(t, "b")
	WantFilled(t, b)
}
