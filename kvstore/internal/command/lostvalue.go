package command

import "github.com/skshohagmiah/clusterkit/kvstore/api"

// A command that only replaces or deletes a key must work although its value is corrupt on all
// replicas: see [api.ReasonValueLost].

// errValueLost is the error for a command that reads a value which a [Fetch] could not provide.
func errValueLost(key []byte) error {
	err := api.Errorf(api.CodeUnavailable, "the key %.100q is corrupt on all reachable replicas: delete it, or replace it with SET", NameOf(key))
	return err.With("reason", api.ReasonValueLost)
}

// fetchItem reads a key for a [Fetch]. It returns only the metadata of a lost value, because the
// command may not need more, as for the destination of a RENAME.
func (tx *Tx) fetchItem(key []byte, withValue bool) Item {
	if tx.failure != nil {
		return Item{}
	}
	item := tx.read(&entry{key: key}, withValue)
	if tx.failure != nil && tx.ignoreLostValue() {
		return tx.read(&entry{key: key}, false)
	}
	return item
}

// ignoreLostValue lets the evaluation continue if a read has just failed because its value is lost.
// It reports whether that is the case.
func (tx *Tx) ignoreLostValue() bool {
	if tx.outer != nil || !api.IsValueLost(tx.failure) {
		return false
	}
	tx.failure = nil
	return true
}
