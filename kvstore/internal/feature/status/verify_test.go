package status_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// verify asks a node to verify the only partition. It repeats this while the
// primary does not know all in-sync members of the latest map.
func verify(p *storetest.Node) api.Verification {
	p.T.Helper()
	c, err := client.New(client.Config{Endpoints: []string{p.Addr}, Dial: p.Dial, Timeout: await.Timeout})
	if err != nil {
		p.T.Fatal(err)
	}
	defer c.Close()
	m, _ := p.Cluster.Current()
	var v api.Verification
	await.True(p.T, "all in-sync copies are compared", func() bool {
		v, err = c.Verify(storetest.Context(p.T), "partition-0")
		if err != nil {
			p.T.Fatal(err)
		}
		return len(v.Copies) >= len(m.Partitions[0].InSync)
	})
	return v
}

func wantStates(t *testing.T, v api.Verification, want map[string]api.CopyState) {
	t.Helper()
	if len(v.Copies) != len(want) {
		t.Fatalf("%d copies were compared, want %d: %+v", len(v.Copies), len(want), v)
	}
	ok := true
	for _, c := range v.Copies {
		if c.State != want[c.Node] {
			t.Errorf("the copy on %s: %+v, want it to be %s", c.Node, c, want[c.Node])
		}
		ok = ok && want[c.Node] == api.CopyOK
	}
	if v.OK != ok {
		t.Errorf("all is well: %t, want %t", v.OK, ok)
	}
}

func TestVerify(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.Replicated(t)
		c.KeepInSync.Store(true)
		for _, p := range nodes {
			p.Start()
		}
		nodes["c"].Set("new", "1")
		v := verify(nodes["b"]) // b is not the primary
		wantStates(t, v, map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyOK, "c": api.CopyOK})
		for _, c := range v.Copies {
			if c.Primary != (c.Node == "a") || c.Items != storetest.Filled+1 || c.Bytes == 0 || c.Digest != v.Copies[0].Digest {
				t.Errorf("the copy on %s: %+v", c.Node, c)
			}
		}
		if again := verify(nodes["a"]); again.Position != v.Position {
			t.Errorf("the partition rests at %s and then at %s", v.Position, again.Position)
		}
	})
}

func TestVerifyRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b")
		nodes := storetest.Start(t, c, "a", "b")
		nodes["a"].Set("key", "value")
		for id, want := range map[string]error{"partition-1": api.ErrNotFound, "": api.ErrNotFound} {
			if _, err := nodes["a"].Status.Verify(t.Context(), id, false); !errors.Is(err, want) {
				t.Errorf("verify %q: %v, want %v", id, err, want)
			}
		}
		if _, err := nodes["b"].Status.Verify(t.Context(), "partition-0", true); !errors.Is(err, api.ErrNotPrimary) {
			t.Errorf("verify at a replica that must not forward: %v", err)
		}
		nodes["b"].Kill()
		wantStates(t, verify(nodes["a"]), map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyNotReachable})
	})
}

// Damage on the disk of a replica is found, and repaired.
func TestVerifyFindsDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.Replicated(t)
		c.KeepInSync.Store(true)
		for _, p := range nodes {
			p.Start()
		}
		nodes["c"].Set("new", "1")
		nodes["b"].WaitRepaired() // so that the scrub does not find the damage first
		nodes["b"].Damage(storetest.FilledValue)
		wantStates(t, verify(nodes["a"]), map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyDamaged, "c": api.CopyOK})
		nodes["b"].WaitRepaired()
		wantStates(t, verify(nodes["a"]), map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyOK, "c": api.CopyOK})
		c.Elect(t, "b")
		storetest.WantFilled(t, nodes["b"])
	})
}

// unequal starts a cluster of in-sync copies. The copy on the node other
// differs from the rest.
func unequal(t *testing.T, other string, ids ...string) (*storetest.Control, map[string]*storetest.Node) {
	t.Helper()
	c, nodes := storetest.SecondEpoch(t, ids...)
	c.KeepInSync.Store(true)
	for id, p := range nodes {
		if id == other {
			storetest.FillBut(t, p, "old 250")
		} else {
			storetest.Fill(t, p)
		}
		p.Start()
	}
	nodes["a"].Set("new", "1")
	return c, nodes
}

func TestVerifyRepairsAReplicaThatDiffersFromTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := unequal(t, "b", "a", "b", "c")
		v := verify(nodes["a"])
		wantStates(t, v, map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyDiffers, "c": api.CopyOK})
		c.WaitRebuilt(t, "b")
		wantStates(t, verify(nodes["a"]), map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyOK, "c": api.CopyOK})
		c.Elect(t, "b")
		storetest.WantFilled(t, nodes["b"])
	})
}

// If the primary differs from the other copies, nothing is repaired
// automatically. An operator has to decide, by moving the primary.
func TestVerifyLeavesADifferentPrimaryToAnOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := unequal(t, "a", "a", "b", "c")
		v := verify(nodes["a"])
		wantStates(t, v, map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyDiffers, "c": api.CopyDiffers})
		for _, copied := range v.Copies {
			if copied.Remade {
				t.Errorf("the copy on %s is made anew", copied.Node)
			}
		}
		nodes["a"].Want("old 250", "other")
		c.Elect(t, "b")
		wantStates(t, verify(nodes["b"]), map[string]api.CopyState{"a": api.CopyDiffers, "b": api.CopyOK, "c": api.CopyOK})
		c.WaitRebuilt(t, "a")
		c.Elect(t, "a")
		storetest.WantFilled(t, nodes["a"])
	})
}

func TestVerifyOfTwoDecidesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := unequal(t, "b", "a", "b")
		v := verify(nodes["a"])
		wantStates(t, v, map[string]api.CopyState{"a": api.CopyOK, "b": api.CopyDiffers})
		for _, copied := range v.Copies {
			if copied.Remade {
				t.Errorf("one copy is given up on the word of the other: %+v", copied)
			}
		}
	})
}
