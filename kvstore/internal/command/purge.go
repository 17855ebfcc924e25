package command

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"

// Purge is the work that deletes what a large collection has left behind, for example after the DEL of
// a long list. It has the stored keys to delete: the collection's pages, and the markers by which the
// primary has found them. See abandon.go.
type Purge [][]byte

// Plan returns the plan that executes the purge. It latches no key, because no collection refers to
// these pages any more, and so no request can read or write them.
func (p Purge) Plan() Plan { return Plan{Needs: Needs{Writes: true}, Work: p} }

func (p Purge) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	for _, key := range p {
		tx.writePage(effect.Effect{Kind: effect.Delete, Key: key})
	}
	return tx.outcome(nil), tx.failure
}
