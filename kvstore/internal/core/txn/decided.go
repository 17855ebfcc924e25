package txn

// Decided returns the transaction that a value of [DecisionSpace] has committed, if it is a decision.
func Decided(value []byte) (id ID, ok bool) {
	id, _, err := decodeDecision(value)
	return id, err == nil
}
