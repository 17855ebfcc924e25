package command

// Sweep is the work that deletes those of some keys whose values have expired. It frees the space of
// values that no client reads any more. The keys are stored keys, and may be those of remembered answers.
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
