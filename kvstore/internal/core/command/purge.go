package command

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"

// Purge is the work that deletes pages and markers which no collection uses any more, for example
// after the DEL of a large list. It has their stored keys.
type Purge [][]byte

// Plan returns the plan that executes the purge. It latches no key, because no head leads to these
// pages, and so no request can read or write them.
func (p Purge) Plan() Plan { return Plan{Needs: Needs{Writes: true}, Work: p} }

func (p Purge) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	for _, key := range p {
		tx.writePage(effect.Effect{Kind: effect.Delete, Key: key})
	}
	return tx.outcome(nil), tx.failure
}
