package cache

import (
	"bytes"
	"math"
)

const (
	cellBytes = 64
	// cellData is what remains of a cell after its link and its role.
	cellData = cellBytes - 4 - 1
	// maxCells keeps the number of each cell below endOfChain, and within an int on any machine.
	maxCells   = math.MaxInt32
	endOfChain = math.MaxUint32
)

// cell is the unit of memory. An item is a chain of cells, so any free cell serves any item, and
// nothing is ever moved.
type cell struct {
	next uint32
	role role
	data [cellData]byte
}

// role tells the clock's hand where items begin.
type role uint8

const (
	other role = iota // the cell is free, or continues an item
	firstUnread
	firstRead
)

func cellsFor(size int) int { return (size + cellData - 1) / cellData }

// pool hands out chains of cells. It reuses released cells before it touches new ones, so it takes
// only the memory of the most cells that were ever taken at once.
type pool struct {
	cells []cell
	// The cells below touched were handed out before, and taken of them are in use. The others form
	// a chain that begins at free.
	touched, free uint32
	taken         int
}

// take returns the first cell of a chain of n cells. The pool must have that many.
func (p *pool) take(n int) (first uint32) {
	first = p.takeOne()
	last := first
	for range n - 1 {
		next := p.takeOne()
		p.cells[last].next = next
		last = next
	}
	p.cells[last].next = endOfChain
	return first
}

func (p *pool) takeOne() uint32 {
	p.taken++
	if p.taken > int(p.touched) {
		p.touched++
		return p.touched - 1
	}
	number := p.free
	p.free = p.cells[number].next
	return number
}

// release frees a chain.
func (p *pool) release(first uint32) {
	last := &p.cells[first]
	last.role = other
	p.taken--
	for last.next != endOfChain {
		last = &p.cells[last.next]
		p.taken--
	}
	last.next = p.free
	p.free = first
}

// cursor returns a cursor at the start of a chain.
func (p *pool) cursor(first uint32) cursor {
	return cursor{cells: p.cells, cell: &p.cells[first]}
}

// cursor passes over the bytes of a chain. Its user must not pass the end.
type cursor struct {
	cells  []cell
	cell   *cell
	offset int
}

// next passes up to n bytes within one cell, and returns them.
func (c *cursor) next(n int) []byte {
	if c.offset == cellData {
		c.cell = &c.cells[c.cell.next]
		c.offset = 0
	}
	part := c.cell.data[c.offset:min(c.offset+n, cellData)]
	c.offset += len(part)
	return part
}

func (c *cursor) write(b []byte) {
	for len(b) > 0 {
		b = b[copy(c.next(len(b)), b):]
	}
}

func (c *cursor) read(b []byte) {
	for len(b) > 0 {
		b = b[copy(b, c.next(len(b))):]
	}
}

// matches passes len(b) bytes if they are equal to b, and reports that.
func (c *cursor) matches(b []byte) bool {
	for len(b) > 0 {
		part := c.next(len(b))
		if !bytes.HasPrefix(b, part) {
			return false
		}
		b = b[len(part):]
	}
	return true
}
