package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The value of a lock's key must be exactly its token, because clients compare the two. So the description of its
// holder is a second value, the holder record. It has the same key in [holderSpace], and thus the same partition
// and latch. No scan, watch or backup sees it.

// holderPrefix begins the names of the operations on holder records.
const holderPrefix = "holder."

// OnHolder returns the operation that does to the holder record of a lock what op does to its key. op is a get,
// set, expire or delete.
func OnHolder(op api.Op) api.Op { return holderPrefix + op }

// onHolder returns the row for [OnHolder] of an operation.
func onHolder(spec Spec) Spec {
	run := spec.Run
	spec.Name = message.OperationPrefix + string(OnHolder(spec.Op))
	spec.Run = func(tx *Tx, a args) (reply, error) {
		if tx.transaction != nil { // it would store the record in the coordinator's partition
			return reply{}, reject("op: %s needs a batch whose keys are in one partition", a[0])
		}
		selected := tx.space
		defer func() { tx.space = selected }()
		tx.space = holderSpace
		return run(tx, a)
	}
	return spec
}
