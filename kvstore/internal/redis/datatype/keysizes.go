package datatype

import (
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Sizes is an internal command with which blocking pops find out whether their keys have elements,
// without taking any. It takes keys. For each, it replies with nil if the key is absent, or else with
// a list of three: its type as a number, how many elements it has, and its version.
const Sizes = "key.sizes"

func sizes(tx *command.Tx, a args) (reply, error) {
	all := make([]reply, len(a)-1)
	for i, key := range a[1:] {
		item := tx.Metadata(key)
		if item.Type.IsCollection() {
			item = tx.Get(key)
		}
		elements := 0
		if c, err := collection.Open(item.Type, item.Data, nil); err == nil {
			elements = c.Len()
		}
		if item.Found {
			all[i] = message.List(message.Number(int(item.Type)), message.Number(elements), message.Value(command.Version(item.Version)))
		}
	}
	return message.List(all...), nil
}
