package replicated

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// problemKind is a subject on which a copy has at most one warning.
type problemKind int

const (
	stopProblem problemKind = iota
	differenceProblem
	snapshotProblem
	traceProblem
	determinismProblem
	problemKinds
)

// problems holds the warnings about the copies of a node. Each text includes its fix.
type problems struct {
	mu          sync.Mutex
	byPartition map[uint32][problemKinds]string
	// logged has the texts that were logged as errors. A mistake of the application shows in
	// all partitions, and one line is enough.
	logged map[string]bool
}

// maxLoggedTexts limits the memory for texts that contain errors of the application.
const maxLoggedTexts = 1024

// set records a warning, or ends it if the text is empty. It reports whether the text is new
// on this node.
func (p *problems) set(id uint32, kind problemKind, text string) (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	texts := p.byPartition[id]
	texts[kind] = text
	p.byPartition[id] = texts
	if first = text != "" && !p.logged[text] && len(p.logged) < maxLoggedTexts; first {
		p.logged[text] = true
	}
	return first
}

func (p *problems) has(id uint32, kind problemKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byPartition[id][kind] != ""
}

func (p *problems) forget(id uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byPartition, id)
}

// warnings returns each text once, with the partitions that it applies to.
func (p *problems) warnings() (warnings []string) {
	const named = 8
	p.mu.Lock()
	defer p.mu.Unlock()
	partitions := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(p.byPartition)) {
		for _, text := range p.byPartition[id] {
			partitions[text] = append(partitions[text], fmt.Sprint("partition-", id))
		}
	}
	delete(partitions, "")
	for _, text := range slices.Sorted(maps.Keys(partitions)) {
		names := partitions[text]
		if len(names) > named {
			names = append(names[:named], fmt.Sprintf("and %d more", len(names)-named))
		}
		warnings = append(warnings, strings.Join(names, ", ")+": "+text)
	}
	return warnings
}

// report sets a warning about this copy, or ends it if the text is empty.
func (m *machine[S]) report(kind problemKind, text string) {
	if m.warned[kind] == text || !m.all.isActive(m) {
		return
	}
	m.warned[kind] = text
	if m.all.problems.set(m.replica.ID(), kind, text) {
		m.all.log.Error(text, "partition", m.replica.ID())
	}
}
