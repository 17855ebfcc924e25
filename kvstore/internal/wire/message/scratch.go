package message

import (
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Scratch lends memory to the reply of one read, until its owner has encoded that reply. Reused memory is still
// in the processor's cache, and costs the garbage collector nothing.
//
// What does not fit comes from the heap, as does everything if the Scratch is nil. The zero value is ready to
// use. It is not safe for concurrent use.
type Scratch struct{ block *scratchBlock }

// scratchBlock is the memory of a [Scratch]. The lengths of its slices say how much is lent.
type scratchBlock struct {
	bytes []byte
	items []Reply
}

const (
	scratchBytes = 1 << 20
	scratchItems = 4 << 10
	// minScratchBytes is the size below which an allocation is cheaper than taking a block.
	minScratchBytes = 128
)

// A client that reads slowly keeps its block, and admission counts only the size of its reply. So the blocks in
// use have a limit of their own.
var (
	spareBlocks = sync.Pool{New: newScratchBlock}
	blocksInUse atomic.Int64
	maxBlocks   = int64(2 + machine.Processors())
)

func newScratchBlock() any {
	return &scratchBlock{bytes: make([]byte, 0, scratchBytes), items: make([]Reply, 0, scratchItems)}
}

// Bytes returns n bytes with any contents.
func (s *Scratch) Bytes(n int) []byte {
	if !s.acquire(n) {
		return make([]byte, n)
	}
	return lend(&s.block.bytes, n)
}

// Items returns a list of n zero replies.
func (s *Scratch) Items(n int) []Reply {
	if !s.acquire(n * replyBytes) {
		return make([]Reply, n)
	}
	return lend(&s.block.items, n)
}

// acquire takes a block if that is worthwhile for some bytes, and reports whether s has one.
func (s *Scratch) acquire(bytes int) bool {
	switch {
	case s == nil:
		return false
	case s.block != nil:
		return true
	case bytes < minScratchBytes, bytes > scratchBytes:
		return false
	}
	if blocksInUse.Add(1) > maxBlocks {
		blocksInUse.Add(-1)
		return false
	}
	s.block, _ = spareBlocks.Get().(*scratchBlock)
	return true
}

// lend extends a slice by n elements and returns these, or new ones if it has no room.
func lend[T any](lent *[]T, n int) []T {
	first := len(*lent)
	if n > cap(*lent)-first {
		return make([]T, n)
	}
	*lent = (*lent)[:first+n]
	return (*lent)[first : first+n : first+n]
}

// Release takes back all that s has lent. Nothing may refer to that memory afterwards.
func (s *Scratch) Release() {
	b := s.block
	if b == nil {
		return
	}
	clear(b.items)
	b.items = b.items[:0]
	b.bytes = b.bytes[:0]
	spareBlocks.Put(b)
	s.block = nil
	blocksInUse.Add(-1)
}
