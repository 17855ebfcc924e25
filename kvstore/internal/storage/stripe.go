package storage

import (
	"math/bits"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// stripe is the write path of some partitions. Different stripes prepare their transactions at the same
// time, and only take turns inside Badger.
type stripe struct {
	// turn is the lock for changes to the data and checkpoints of these partitions, which is held during
	// commits. A goroutine holds it while its token is in the channel. Reads do not need it.
	turn chan struct{}
	// written has a set for each partition that a [keyRepair] works on.
	written map[uint32]writtenKeys
	writers *valueWriters
}

func newStripes(count int, values *valuelog.Log) []*stripe {
	stripes := make([]*stripe, count)
	for i := range stripes {
		stripes[i] = &stripe{turn: make(chan struct{}, 1), written: map[uint32]writtenKeys{}, writers: newValueWriters(values)}
	}
	return stripes
}

func (w *stripe) lock()   { w.turn <- struct{}{} }
func (w *stripe) unlock() { <-w.turn }

// Stripes returns [Options.Stripes].
func (s *Store) Stripes() int { return len(s.stripes) }

// StripeIndex returns the stripe of a partition, from 0 to [Store.Stripes] - 1.
func (s *Store) StripeIndex(partition uint32) int {
	// This is Fibonacci hashing. A plain remainder would use one of four stripes on a node that has
	// every fourth partition.
	const goldenRatio = 0x9E3779B9
	index, _ := bits.Mul32(partition*goldenRatio, uint32(len(s.stripes)))
	return int(index)
}

func (s *Store) stripeOf(partition uint32) *stripe { return s.stripes[s.StripeIndex(partition)] }

// lockStripe locks the stripe of a partition, and returns it.
func (s *Store) lockStripe(partition uint32) *stripe {
	w := s.stripeOf(partition)
	w.lock()
	return w
}
