package command

import "math/rand/v2"

// Random implements [datatype.Tx]. A script draws the same numbers in each of its runs.
func (tx *Tx) Random(n int) int { return rand.New(tx.randomSource()).IntN(n) }

func (tx *Tx) randomSource() *rand.PCG {
	if tx.random == nil && tx.outer != nil {
		return tx.outer.randomSource()
	}
	if tx.random == nil {
		tx.random = rand.NewPCG(tx.now.Clock, tx.now.Seed)
	}
	return tx.random
}

func (tx *Tx) newGeneration() uint64 {
	if tx.outer != nil {
		return tx.outer.newGeneration()
	}
	return tx.randomSource().Uint64()
}
