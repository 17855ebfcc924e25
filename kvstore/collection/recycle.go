package collection

import "sync"

// This file reuses the memory of decoded nodes. A node is only an index into the data of its page, yet it is
// several times as large. Elements point into those data and never into a node, so they stay valid.

var spareNodes = sync.Pool{New: func() any { return new(node) }}

// newNode returns an empty leaf, which may have room for items.
func newNode() *node {
	n, _ := spareNodes.Get().(*node)
	return n
}

// recycle frees a node and those below it for [newNode]. Nothing may refer to them afterwards.
func (n *node) recycle() {
	for i := range n.children {
		if below := n.children[i].node; below != nil {
			below.recycle()
		}
	}
	clear(n.entries)
	clear(n.children)
	*n = node{entries: n.entries[:0], children: n.children[:0]}
	spareNodes.Put(n)
}

// recycle frees the nodes of a collection, which cannot be used afterwards. It leaves those of a large command
// to the garbage collector, so that the spare nodes stay few.
func (c *Collection) recycle() {
	if c.visits <= maxLightVisits {
		for i := range c.trees {
			c.trees[i].root.recycle()
		}
	}
	c.trees = nil
}
