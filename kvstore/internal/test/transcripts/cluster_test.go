package transcripts

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// cluster holds the replicas of one partition. Nothing happens in it until the script asks for it.
type cluster struct {
	t     *testing.T
	out   io.Writer
	nodes map[string]*node
	now   time.Duration

	// view is the partition's entry in the map that Raft keeps.
	view partition.View

	// inFlight are the messages that were sent and not yet delivered, oldest first.
	inFlight     []packet
	disconnected map[link]bool
}

func newCluster(t *testing.T) *cluster {
	return &cluster{t: t, nodes: map[string]*node{}, disconnected: map[link]bool{}}
}

// print adds one event to the transcript.
func (c *cluster) print(actor, format string, args ...any) {
	fmt.Fprintf(c.out, "%-12s %s\n", actor, fmt.Sprintf(format, args...))
}

// must ends the test after an error that no script should be able to cause.
func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// start creates in-sync replicas, and runs them without output until the first serves epoch 1.
func (c *cluster) start(names []string) error {
	if len(c.nodes) > 0 {
		return errors.New("a script has only one cluster")
	}
	var members []partition.Member
	for _, name := range names {
		n, err := c.addNode(name)
		if err != nil {
			return err
		}
		members = append(members, n.member)
	}
	c.out = io.Discard
	c.view = partition.View{
		Epoch: 1, Version: 1, MinInSync: 2,
		Primary: members[0], Members: members, InSync: members,
	}
	c.publishMap()
	return c.settle()
}

func (c *cluster) addNode(name string) (*node, error) {
	if len(name) != 1 || name < "A" || name > "Z" {
		return nil, fmt.Errorf("the name of a node is one capital letter, not %q", name)
	}
	if c.nodes[name] != nil {
		return nil, fmt.Errorf("node %s exists already", name)
	}
	c.nodes[name] = newNode(c, name)
	return c.nodes[name], nil
}

func (c *cluster) runningNode(name string) (*node, error) {
	n := c.nodes[name]
	if n == nil {
		return nil, fmt.Errorf("there is no node %s", name)
	}
	if n.crashed {
		return nil, fmt.Errorf("node %s has crashed", name)
	}
	return n, nil
}

// runningNodes returns the nodes that have not crashed, ordered by name.
func (c *cluster) runningNodes() (nodes []*node) {
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		if n := c.nodes[name]; !n.crashed {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// settle alternates between deliveries and fsyncs until nothing is left to do.
func (c *cluster) settle() error {
	const maxRounds = 100
	for range maxRounds {
		for _, p := range c.takePackets(func(packet) bool { return true }) {
			p.arrive()
		}
		for _, n := range c.runningNodes() {
			n.fsync()
		}
		if len(c.inFlight) == 0 && !slices.ContainsFunc(c.runningNodes(), (*node).needsFsync) {
			return nil
		}
	}
	return fmt.Errorf("the cluster is still busy after %d rounds", maxRounds)
}

// tick advances the clock, and fires the timers of each replica once.
func (c *cluster) tick(args []string) error {
	d, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	// A replica takes a longer gap between ticks for a pause of its own process, and does not count it.
	longest := partition.DefaultConfig("", "").SilentAfter / 2
	if d <= 0 || d > longest {
		return fmt.Errorf("a tick must be positive and at most %v", longest)
	}
	c.now += d
	for _, n := range c.runningNodes() {
		n.replica.Tick(c.now)
		if !n.hasLease {
			n.replica.SessionInDoubt()
		}
		n.process()
	}
	return nil
}
