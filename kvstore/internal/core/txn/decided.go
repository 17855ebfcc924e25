package txn

// Decided returns the ID of the transaction that a stored decision commits. value is a value of
// [DecisionSpace]. ok is false if it is damaged, or is the empty value in slot 0 of that space.
func Decided(value []byte) (id ID, ok bool) {
	id, _, err := decodeDecision(value)
	return id, err == nil
}
