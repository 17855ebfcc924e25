package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// ErrNoPlace is returned by [Data].Damage when a node has no data of the
// requested kind.
var ErrNoPlace = errors.New("there is nothing of it yet")

// fault describes one kind of fault.
type fault struct {
	name string
	// does describes the effect in a few words.
	does     string
	variants []string
	// params has the parameters of the fault, with the function that checks the
	// value of each.
	params map[string]func(string) error
	// losesDisk is true if a node loses data that it had synced.
	losesDisk bool
	needs     func(Spec) []Means
	// begin injects the fault. It passes every step that ends the fault to
	// scene.undo, even if it fails.
	begin func(context.Context, *scene) error
}

// faults has all faults, in the order of the catalogue.
var faults = slices.Concat(processFaults, networkFaults, memberFaults, diskFaults, cloneFaults, majorityFaults)

func needs(m ...Means) func(Spec) []Means { return func(Spec) []Means { return m } }

func faultOf(name string) (*fault, bool) {
	i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
	if i < 0 {
		return nil, false
	}
	return &faults[i], true
}

// Names returns the names of all faults.
func Names() []string {
	names := make([]string, len(faults))
	for i, f := range faults {
		names[i] = f.name
	}
	return names
}

// LosesDisk reports whether the fault with this name makes a node lose data that it had synced.
func LosesDisk(name string) bool {
	f, ok := faultOf(name)
	return ok && f.losesDisk
}

// Catalogue returns a line for each fault: its name, its variants, and what it
// does.
func Catalogue() []string {
	lines := make([]string, len(faults))
	for i, f := range faults {
		name := f.name
		if len(f.variants) > 0 {
			name += ":" + strings.Join(f.variants, "|")
		}
		lines[i] = name + "\t" + f.does
	}
	return lines
}

// scene is the state of one fault while it is active.
type scene struct {
	driver Driver
	spec   Spec
	random *rand.Rand
	// status is the status of the cluster before the fault.
	status *client.Status
	window *Window
	undos  []func(context.Context) error
}

// undo adds a step that ends the fault. The steps run in reverse order.
func (s *scene) undo(do func(context.Context) error) { s.undos = append(s.undos, do) }

// heal runs all steps that end the fault, even if some of them fail.
func (s *scene) heal(ctx context.Context) error {
	var errs []error
	for _, undo := range slices.Backward(s.undos) {
		errs = append(errs, undo(ctx))
	}
	s.undos = nil
	return errors.Join(errs...)
}

// hit records the nodes that the fault affects.
func (s *scene) hit(nodes ...string) {
	for _, n := range nodes {
		if !slices.Contains(s.window.Nodes, n) {
			s.window.Nodes = append(s.window.Nodes, n)
		}
	}
}

// note adds a detail to the description of the fault.
func (s *scene) note(format string, args ...any) {
	if s.window.Detail != "" {
		s.window.Detail += "; "
	}
	s.window.Detail += fmt.Sprintf(format, args...)
}

// silence records that nodes stop answering for a while. If too few other nodes
// are left, it records that the whole cluster is down.
func (s *scene) silence(nodes ...string) {
	s.hit(nodes...)
	all := len(s.driver.Nodes())
	if left := all - len(nodes); left < max(s.status.MinInSync, all/2+1) {
		s.window.Down = true
	}
}

// The variants that select nodes.
const (
	primary = "primary"
	replica = "replica"
	leader  = "leader"
	both    = "both"
	every   = "all"
)

// victims returns the nodes that the variant selects. If the variant selects
// none, it returns a random node.
func (s *scene) victims() []string {
	switch s.spec.Variant {
	case primary:
		return []string{s.busiest("")}
	case replica:
		return []string{s.idlest()}
	case leader:
		return []string{s.leader()}
	case both:
		l := s.leader()
		return []string{l, s.busiest(l)}
	case every:
		return s.unhurt()
	default:
		return []string{s.any()}
	}
}

// unhurt returns the nodes that no fault of this strike has hit yet, or all
// nodes if there are none.
func (s *scene) unhurt() []string {
	nodes := slices.DeleteFunc(s.driver.Nodes(), func(n string) bool { return slices.Contains(s.window.Nodes, n) })
	if len(nodes) == 0 {
		return s.driver.Nodes()
	}
	return nodes
}

func (s *scene) any() string {
	nodes := s.unhurt()
	return nodes[s.random.IntN(len(nodes))]
}

func (s *scene) leader() string {
	if slices.Contains(s.unhurt(), s.status.Leader) {
		return s.status.Leader
	}
	return s.any()
}

// led returns the number of partitions of which each node is the primary.
func (s *scene) led() map[string]int {
	led := map[string]int{}
	for _, p := range s.status.Partitions {
		led[p.Primary]++
	}
	return led
}

// busiest returns the node, other than but, that is primary of the most
// partitions.
func (s *scene) busiest(but string) string {
	led := s.led()
	return s.most(func(n string) int { return led[n] }, but)
}

// idlest returns a node that is primary of the fewest partitions.
func (s *scene) idlest() string {
	led := s.led()
	return s.most(func(n string) int { return -led[n] }, "")
}

// most returns the node, other than but, for which the function of returns the
// most. It chooses at random between equal nodes.
func (s *scene) most(of func(node string) int, but string) string {
	nodes := s.unhurt()
	if i := slices.Index(nodes, but); i >= 0 && len(nodes) > 1 {
		nodes = slices.Delete(nodes, i, i+1)
	}
	s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return slices.MaxFunc(nodes, func(a, b string) int { return of(a) - of(b) })
}

// others returns all nodes except one.
func (s *scene) others(but string) []string {
	return slices.DeleteFunc(s.driver.Nodes(), func(n string) bool { return n == but })
}
