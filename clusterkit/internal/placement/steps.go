package placement

import "slices"

// Copy is one replica of a partition, either complete or still being made.
type Copy struct {
	Node string
	// Ready is true when the copy is complete and up to date.
	Ready bool
	// Present is true while the node is up.
	Present bool
}

// Progress compares the current copies of one partition with its plan.
type Progress struct {
	// Copies lists each node at most once, oldest copy first.
	Copies []Copy
	// Primary is the index of the primary in Copies, or negative if there is none.
	Primary int
	// Wanted are the planned nodes of the partition, with the planned primary first.
	Wanted []string
}

// Situation contains the arguments of [Next].
type Situation struct {
	Partitions []Progress
	// Present contains the nodes that can receive copies now.
	Present map[string]bool
	// CopiesPerNode limits the copies that are made on one node at the same time, and
	// the copies that a node may hold in addition to those in the plan.
	CopiesPerNode int
	// Paused stops all moves. Partitions with fewer running copies than planned still
	// get new ones.
	Paused bool
}

// StepKind is the kind of a [Step].
type StepKind string

// The kinds of steps, in the order in which a partition takes them.
const (
	// StepCopy makes a copy on the node.
	StepCopy StepKind = "copy"
	// StepHandOver makes the node the primary. Its copy is ready.
	StepHandOver StepKind = "hand_over"
	// StepRelease deletes the copy on the node.
	StepRelease StepKind = "release"
)

// Step is one change that brings a partition closer to its plan.
type Step struct {
	Partition int      `json:"partition"`
	Kind      StepKind `json:"kind"`
	Node      string   `json:"node"`
}

// Next returns the steps that can be taken now, ordered by partition. Each partition
// gets at most one copy or release, and one hand-over. Copies are released only when
// all planned copies are ready and up, so a partition never has fewer copies than
// before, or than planned.
func Next(s Situation) []Step {
	w := newWorkload(s)
	var steps []Step
	for i, p := range s.Partitions {
		if s.Paused {
			if p.present() < len(p.Wanted) {
				steps = append(steps, w.copies(i, p)...)
			}
			continue
		}
		copies := w.copies(i, p)
		steps = append(steps, copies...)
		if p.handOverDue() {
			steps = append(steps, Step{i, StepHandOver, p.Wanted[0]})
		}
		if len(copies) > 0 {
			continue
		}
		if c, ok := p.releasable(); ok {
			steps = append(steps, Step{i, StepRelease, c.Node})
		}
	}
	return steps
}

// Steps returns all steps to the plan, in rounds. The steps of one round can run in
// parallel, and the next round starts when they are complete. It is the result of
// calling [Next] repeatedly while nothing else changes.
func Steps(s Situation) [][]Step {
	partitions := slices.Clone(s.Partitions)
	for i := range partitions {
		partitions[i].Copies = slices.Clone(partitions[i].Copies)
		for j := range partitions[i].Copies {
			// What is being made will be ready.
			c := &partitions[i].Copies[j]
			c.Ready = c.Ready || c.Present
		}
	}
	s.Partitions = partitions
	var rounds [][]Step
	for {
		steps := Next(s)
		if len(steps) == 0 {
			return rounds
		}
		for _, step := range steps {
			partitions[step.Partition].complete(step)
		}
		rounds = append(rounds, steps)
	}
}

func (p *Progress) complete(s Step) {
	at := slices.IndexFunc(p.Copies, func(c Copy) bool { return c.Node == s.Node })
	switch s.Kind {
	case StepCopy:
		p.Copies = append(p.Copies, Copy{Node: s.Node, Ready: true, Present: true})
	case StepHandOver:
		p.Primary = at
	case StepRelease:
		p.Copies = slices.Delete(p.Copies, at, at+1)
		if p.Primary > at {
			p.Primary--
		}
	}
}

// workload has what the nodes hold and make.
type workload struct {
	situation Situation
	// making counts the copies that are being made on a node, room how many
	// more it may hold.
	making, room map[string]int
	// waits is set once a partition was kept from a node for want of room.
	waits bool
}

func newWorkload(s Situation) *workload {
	w := &workload{situation: s, making: make(map[string]int), room: make(map[string]int)}
	for id := range s.Present {
		w.room[id] = s.CopiesPerNode
	}
	for _, p := range s.Partitions {
		for _, id := range p.Wanted {
			w.room[id]++
		}
		// A paused copy takes no slot, or it would block repairs until the end of the pause.
		isPaused := s.Paused && p.usable() >= len(p.Wanted)
		for _, c := range p.Copies {
			w.room[c.Node]--
			if !c.Ready && c.Present && !isPaused {
				w.making[c.Node]++
			}
		}
	}
	return w
}

// copies returns the copy that can be made of the partition now, if any. The
// first partition that waits for room is given it, so that no two wait for one
// another.
func (w *workload) copies(partition int, p Progress) []Step {
	for _, id := range p.Wanted {
		if !w.situation.Present[id] || p.holds(id) || w.making[id] >= w.situation.CopiesPerNode {
			continue
		}
		if w.room[id] <= 0 {
			if w.waits {
				continue
			}
			w.waits = true
		}
		w.making[id]++
		w.room[id]--
		return []Step{{partition, StepCopy, id}}
	}
	return nil
}

func (p Progress) holds(id string) bool {
	return slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.Node == id })
}

func (p Progress) isReady(id string) bool {
	return slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.Node == id && c.Ready && c.Present })
}

func (p Progress) present() int {
	n := 0
	for _, c := range p.Copies {
		if c.Present {
			n++
		}
	}
	return n
}

// usable counts the replicas that are ready and up.
func (p Progress) usable() int {
	n := 0
	for _, c := range p.Copies {
		if c.Ready && c.Present {
			n++
		}
	}
	return n
}

// handOverDue reports whether the wanted primary is ready and not yet the
// primary.
func (p Progress) handOverDue() bool {
	if p.Primary < 0 || len(p.Wanted) == 0 {
		return false
	}
	return p.Copies[p.Primary].Node != p.Wanted[0] && p.isReady(p.Wanted[0])
}

// releasable returns a copy that can be deleted now, and whether there is one.
func (p Progress) releasable() (Copy, bool) {
	settled := p.Primary >= 0 && slices.Contains(p.Wanted, p.Copies[p.Primary].Node)
	for _, id := range p.Wanted {
		settled = settled && p.isReady(id)
	}
	ready := 0
	for _, c := range p.Copies {
		if c.Ready {
			ready++
		}
	}
	for i, c := range p.Copies {
		last := c.Ready && ready == 1
		if i == p.Primary || last || slices.Contains(p.Wanted, c.Node) {
			continue
		}
		if settled || !c.Ready && !p.needs(i) {
			return c, true
		}
	}
	return Copy{}, false
}

// needs reports whether the partition should keep Copies[i], which is neither planned nor ready.
func (p Progress) needs(i int) bool {
	if !p.Copies[i].Present {
		return false
	}
	if p.present() <= len(p.Wanted) {
		return true // it substitutes for a planned replica
	}
	// The oldest replicas are those from before the move. After a brief fault, they catch up
	// much sooner than a new replica is copied.
	return i < len(p.Wanted) && p.usable() < len(p.Wanted)
}
