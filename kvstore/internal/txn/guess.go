package txn

import "github.com/skshohagmiah/clusterkit/kvstore/internal/command"

// blindEvaluations is the number of evaluations of a group in which the undeclared keys of its scripts
// appear absent. That costs no reads, and is enough for most scripts. The later evaluations get guesses:
// see [command.Guesses].
const blindEvaluations = 2

// Copies is a [Cluster] on a node that may have copies of the partitions, as their primary or not.
type Copies interface {
	// ReadCopy returns the committed state of a stored key on this node, which may be stale. ok is false
	// if the node has no copy of the partition that is in sync, or cannot read it.
	ReadCopy(partition uint32, stored []byte, withValue bool) (item command.Item, ok bool)
}

// guesses implements [command.Guesses] for one evaluation. A script asks for one key at a time, so a
// copy on this node saves a round trip for each of perhaps 100,000 keys.
type guesses struct {
	cluster  Cluster
	requests *command.Group
	pages    *remotePages
	// failed is set once a partition has not answered. The further keys are then not read, so that the
	// evaluation waits only once. The attempt to lock that partition will report the error.
	failed bool
}

func newGuesses(cluster Cluster, requests *command.Group) *guesses {
	return &guesses{cluster: cluster, requests: requests, pages: newRemotePages(cluster, requests, ErrChanged)}
}

func (g *guesses) Guess(stored []byte, depth command.Depth) *command.Remote {
	partition := g.cluster.PartitionOf(stored[1:])
	state := &command.State{Key: stored, Depth: depth}
	if !g.readCopy(partition, state) && !g.peek(partition, state) {
		return nil
	}
	return &command.Remote{Partition: partition, States: []*command.State{state}, Pages: g.pages}
}

// readCopy fills in a state from a copy on this node, and reports whether it could.
func (g *guesses) readCopy(partition uint32, state *command.State) (ok bool) {
	if copies, has := g.cluster.(Copies); has {
		state.Item, ok = copies.ReadCopy(partition, state.Key, state.Depth == command.Whole)
	}
	return ok
}

// peek fills in a state from the primary of its key, and reports whether it could.
func (g *guesses) peek(partition uint32, state *command.State) bool {
	if g.failed {
		return false
	}
	s := newStep(Peek, partition, ID{}, []command.State{*state}, g.requests.Limits().Loaded, nil)
	s.setLarge(g.requests.Large)
	g.cluster.Do(s)
	g.failed = s.Err != nil
	*state = s.fetch.States[0]
	return !g.failed
}
