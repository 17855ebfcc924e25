package engine

import "sync"

// warnings holds the functions that report problems of a node.
type warnings struct {
	mu      sync.Mutex
	sources []func() []string
}

// AddWarnings adds a source to [Node.Warnings]. The source returns the problems that exist
// at that moment, each with its fix. It is called concurrently, and must not block.
func (n *Node) AddWarnings(source func() []string) {
	n.warnings.mu.Lock()
	defer n.warnings.mu.Unlock()
	n.warnings.sources = append(n.warnings.sources, source)
}

// Warnings returns the problems of this node that an operator should fix.
func (n *Node) Warnings() []string {
	n.warnings.mu.Lock()
	sources := n.warnings.sources
	n.warnings.mu.Unlock()
	var all []string
	for _, source := range sources {
		all = append(all, source()...)
	}
	return all
}
