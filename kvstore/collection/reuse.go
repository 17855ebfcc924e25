package collection

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file lets a command use the nodes that earlier commands of its request have decoded. A script may
// run 100,000 commands on one collection, and each would read and decode the same inner nodes again.

const (
	// maxIdle is the number of collections that stay open between commands.
	maxIdle = 8
	// maxLightVisits is the number of nodes that a command may visit and still leave its collection open.
	// Nodes in memory do not count against [Limits.Read]. So without this bound, the commands of a request
	// could search the same large list again and again for free.
	maxLightVisits = 128
)

// Open is like the function [Open], for a collection that shares the budget. If an earlier command has
// opened or flushed the same head, it returns that collection with its nodes. The same head is the same
// memory: one with equal bytes may have other pages.
func (b *Budget) Open(kind valuetype.Type, head Head, pages Pages) (*Collection, error) {
	// The idle collections come first, and the command may have added any number of users since.
	for _, c := range b.users[:min(len(b.users), maxIdle)] {
		if c.isIdle && len(c.head) == len(head) && &c.head[0] == &head[0] {
			c.isIdle = false
			c.pages = pages
			return c, nil
		}
	}
	c, err := Open(kind, head, pages)
	if err == nil {
		c.LimitTo(b)
		c.grow(len(head)) // as a user, it is recycled at the end
	}
	return c, err
}

// End ends a command, whose collections must not be used afterwards. It returns the first failure of any.
func (b *Budget) End() (err error) {
	for _, c := range b.users {
		if err == nil {
			err = c.err
		}
		if !c.isReusable() {
			c.recycle()
		}
	}
	b.users = slices.DeleteFunc(b.users, func(c *Collection) bool { return !c.isReusable() })
	b.users = slices.Delete(b.users, 0, max(0, len(b.users)-maxIdle))
	for _, c := range b.users {
		c.visits = 0
		c.isIdle = true
	}
	return err
}

// Close follows the last command, and frees the collections that were kept for the next one.
func (b *Budget) Close() {
	for _, c := range b.users {
		c.recycle()
	}
	b.users = nil
}

// isReusable reports whether a collection is as its head describes it, and worth keeping for the next command.
func (c *Collection) isReusable() bool {
	return c.err == nil && !c.changed && c.hasStoredPages() && c.visits <= maxLightVisits
}
