package command

import "math/rand/v2"

// Random returns a number from 0 to below n, for a command such as SPOP.
// Within a script, the numbers follow from [Script.Seed], so they are the same if the script has to
// run again.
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

// newGeneration returns the random number that names the pages of a new collection. It must differ from
// that of earlier collections of the same key, whose pages may still exist. So it always draws from the
// outermost Tx: the numbers of a script repeat when the script runs again.
func (tx *Tx) newGeneration() uint64 {
	if tx.outer != nil {
		return tx.outer.newGeneration()
	}
	return tx.randomSource().Uint64()
}
