package clusters_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestClusterReturnsOnOtherAddresses(t *testing.T) {
	need.Time(t)
	for name, joins := range map[string]map[string][]string{
		"one knows two":       {"node-1": {"node-2", "node-3"}},
		"each knows the next": {"node-1": {"node-2"}, "node-2": {"node-3"}},
	} {
		t.Run(name, func(t *testing.T) {
			inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
				l.joins = joins
				kill(c, three...)
				l.move(three...)
				restart(c, three...)
				l.waitMoved(c)
			})
		})
	}
}

// TestMovedClusterNeedsNoJoinAddrAgain restarts a cluster that has moved
// before. A node has no map then, only the addresses that it has recorded.
func TestMovedClusterNeedsNoJoinAddrAgain(t *testing.T) {
	inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
		l.joins = map[string][]string{"node-2": {"node-1"}, "node-3": {"node-1"}}
		kill(c, three...)
		l.move(three...)
		restart(c, three...)
		l.waitMoved(c)
		l.waitRecorded(c)
		clear(l.joins)
		kill(c, three...)
		restart(c, three...)
		l.waitMoved(c)
	})
}

// TestOneNodeMoves moves one node at a time. The node knows only the addresses
// that it has recorded.
func TestOneNodeMoves(t *testing.T) {
	inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
		for _, id := range []string{c.Leader(), "node-2"} {
			c.Kill(id)
			l.move(id)
			c.Restart(id)
			l.waitMoved(c)
			l.waitRecorded(c)
		}
	})
}

// TestNodesSwapAddresses checks that the third node, which has connections to
// both, dials each one at its new address.
func TestNodesSwapAddresses(t *testing.T) {
	for name, swapped := range map[string][]string{"two": {"node-1", "node-2"}, "three": three} {
		t.Run(name, func(t *testing.T) {
			inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
				kill(c, swapped...)
				first := swapped[0]
				atHTTP, atRaft := l.http[first], l.raft[first]
				for i, id := range swapped[:len(swapped)-1] {
					l.http[id], l.raft[id] = l.http[swapped[i+1]], l.raft[swapped[i+1]]
				}
				last := swapped[len(swapped)-1]
				l.http[last], l.raft[last] = atHTTP, atRaft
				if len(swapped) == len(three) {
					for _, id := range three {
						l.joins[id] = []string{"node-1", "node-3"}
					}
				}
				restart(c, swapped...)
				l.waitMoved(c)
			})
		})
	}
}

// TestAddressesChangeInAnyOrder repeatedly kills some of five nodes and starts
// them at other addresses, together or one after the other. Nodes that are down
// together each have one other node in JoinAddr.
func TestAddressesChangeInAnyOrder(t *testing.T) {
	need.FullSpeed(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { changeAddresses(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func changeAddresses(t *testing.T, random *rand.Rand) {
	ids := []string{"node-1", "node-2", "node-3", "node-4", "node-5"}
	l := newLayout(t, ids...)
	c := clustertest.New(t, l.config())
	c.WaitHealthy()
	for round := range 5 {
		moving := slices.Clone(ids)
		random.Shuffle(len(moving), func(i, j int) { moving[i], moving[j] = moving[j], moving[i] })
		moving = moving[:1+random.IntN(len(moving))]
		kill(c, moving...)
		for i, id := range moving {
			if random.IntN(4) > 0 {
				l.move(id)
			}
			l.joins[id] = []string{moving[(i+1)%len(moving)]}
		}
		restart(c, moving...)
		c.WaitHealthy()
		if err := c.Node(ids[random.IntN(len(ids))]).SetMetadata(t.Context(), "round", fmt.Sprint(round)); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		for _, id := range ids {
			if n := c.Map().Node(id); n.RaftAddr != l.raft[id] {
				t.Errorf("round %d: %s is taken to be at %s, not %s", round, id, n.RaftAddr, l.raft[id])
			}
		}
	}
}

// TestFollowersPassAnnouncementsOn checks that an announcement reaches the
// leader through a follower.
func TestFollowersPassAnnouncementsOn(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Node(c.Leader())
		for _, ck := range c.Nodes() {
			id := ck.GetMyNodeID()
			if ck == leader {
				continue
			}
			server := id + "-friend/s"
			req := joining.AnnounceRequest{ClusterUUID: ck.Map().ClusterUUID, From: announced(server, 0, 1, "friend:1")}
			succeeds(t, inside(ck).HandleAnnouncement(t.Context(), req))
			if got, err := inside(leader).AddressBook.ServerAddr(raft.ServerID(server)); err != nil || got != raft.ServerAddress(server+"@friend:1") {
				t.Errorf("what %s was told reached the leader as %q, %v", id, got, err)
			}
		}
	})
}

// TestFalseAnnouncementsDoNotLast sends false announcements. Any client that knows the
// UUID of the cluster can do that.
func TestFalseAnnouncementsDoNotLast(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Node(c.Leader())
		for _, ck := range c.Nodes() {
			id := ck.GetMyNodeID()
			if ck != leader {
				inside(leader).AddressBook.Record(announced(ck.Self().RaftID, 1<<40, 1, id+":1"))
				c.Eventually("the address of "+id+" in the map", func() bool {
					got, err := inside(leader).AddressBook.ServerAddr(raft.ServerID(ck.Self().RaftID))
					return err == nil && string(got) == raftnode.PeerAddr(ck.Self().RaftID, id+":9001")
				})
			}
		}
		if err := leader.SetMetadata(t.Context(), "still", "there"); err != nil {
			t.Error(err)
		}
	})
}

// TestReturningNodeIgnoresAnotherCluster checks that a node's own data take
// precedence over JoinAddr.
func TestReturningNodeIgnoresAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newLayout(t, "node-1")
		clustertest.New(t, other.config())
		l := newLayoutOn(t, other.host, "node-1")
		c := clustertest.New(t, l.config())
		cluster := c.Map().ClusterUUID
		c.Kill("node-1")
		l.http["stranger"] = other.http["node-1"]
		l.joins["node-1"] = []string{"stranger"}
		c.Restart("node-1")
		c.WaitReady()
		if got := c.Map().ClusterUUID; got != cluster {
			t.Errorf("it is in cluster %s, want %s", got, cluster)
		}
	})
}

// withoutControl is a network that fails all control calls.
type withoutControl struct {
	clusterkit.Network
	blocked atomic.Bool
}

func (n *withoutControl) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, addr)
	if err != nil || !n.blocked.Load() {
		return conn, err
	}
	return &raftOnly{Conn: conn}, nil
}

type raftOnly struct {
	net.Conn
	greeted bool
}

func (c *raftOnly) Write(b []byte) (int, error) {
	if !c.greeted && len(b) > len(raftnode.StreamMagic)+1 && b[len(raftnode.StreamMagic)+1] == byte(raftnode.StreamControl) {
		return 0, errors.New("no control calls here")
	}
	c.greeted = true
	return c.Conn.Write(b)
}

// TestRemovedNodeReturns restarts a voter that was removed while it was down.
// It does not learn of the removal at first, and stands for election.
func TestRemovedNodeReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLayout(t, "node-1", "node-2", "node-3", "node-4")
		network := &withoutControl{Network: l.host}
		victim := ""
		config := l.config()
		config.Options = func(o *clusterkit.Options) {
			l.set(o)
			if o.NodeID == victim {
				o.JoinAddr = ""
				o.Network = network
			}
		}
		c := clustertest.New(t, config)
		c.WaitHealthy()
		victim = otherThan(c, c.Leader())
		c.Kill(victim)
		via := c.Node(otherThan(c, victim))
		c.Eventually("the end of its session", func() bool { return !via.Map().Node(victim).Alive })
		if err := via.Remove(t.Context(), victim); err != nil {
			t.Fatal(err)
		}
		c.Eventually("the end of its vote", func() bool { return len(votersSeenBy(t, c, c.Leader())) == 3 })
		leader := c.Node(c.Leader())
		term := raftOf(leader).CurrentTerm()

		network.blocked.Store(true)
		l.move(victim) // the leader still sends to the old address for a while, and would tell it
		ck := c.Restart(victim)
		r := raftOf(ck)
		c.Eventually("a candidate", func() bool { return r.State() == raft.Candidate })
		select {
		case <-time.After(3 * raftnode.ElectionTimeout):
		case <-ck.Done():
			t.Fatalf("it was told: %v", ck.Err())
		}
		if now := raftOf(leader); now.CurrentTerm() != term || now.State() != raft.Leader {
			t.Errorf("the removed node has disturbed the leader: term %d became %d", term, now.CurrentTerm())
		}
		if now := r.CurrentTerm(); now > term {
			t.Errorf("the removed node is in term %d, beyond the others' %d", now, term)
		}
		network.blocked.Store(false)
		waitDone(c, ck)
		if err := ck.Err(); !errors.Is(err, clusterkit.ErrJoinRefused) || !strings.Contains(err.Error(), "was removed") || ck.Ready(t.Context()) == nil {
			t.Errorf("it ended with %v", err)
		}
		c.Stop(victim)
		c.Eventually("end of Raft", func() bool { return raftEnded(r) })
	})
}
