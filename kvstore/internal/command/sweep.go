package command

// Sweep is the work that deletes expired values, which would otherwise keep their space until a client
// reads them. It has the stored keys to check. These may be keys of clients, or those of the answers
// that are stored for retries. A key that has not expired, for example because it was set again
// meanwhile, stays as it is.
type Sweep [][]byte

// Plan returns the plan that executes the sweep.
func (s Sweep) Plan() Plan {
	plan := Plan{Work: s}
	for _, key := range s {
		plan.Keys = append(plan.Keys, key[1:])
	}
	return plan
}

func (s Sweep) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	for _, key := range s {
		tx.read(tx.storedEntry(key), false) // a read deletes an expired value
	}
	return tx.outcome(nil), tx.failure
}
