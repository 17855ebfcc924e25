package kvstore

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// Intent is the part of an unfinished transaction in one partition. It locks keys until the home of
// the transaction sends their writes, or says that it has no decision.
type Intent struct {
	// Transaction is the same in all intents of a transaction.
	Transaction string
	// Partition has the keys, and Home decides the transaction.
	Partition, Home int
	// Keys are those that the transaction reads or writes in Partition.
	Keys []string
	// Decided is true if the same node has a copy of Home with the decision.
	Decided bool
}

// Intents returns the intents in the data directory of a stopped node, sorted by partition, and changes
// nothing. If a recovery loses the decision of one, its transaction may be half applied.
func Intents(dataDir string) ([]Intent, error) {
	records, err := storage.ReadStopped(filepath.Join(dataDir, storeDir), txn.IntentSpace, txn.DecisionSpace)
	if err != nil {
		return nil, err
	}
	decided := map[txn.ID]bool{}
	for key, value := range records {
		if key.Encoded[0] != txn.DecisionSpace {
			continue
		}
		if id, ok := txn.Decided(value); ok {
			decided[id] = true
		}
	}
	var intents []Intent
	for key, value := range records {
		if key.Encoded[0] != txn.IntentSpace {
			continue
		}
		stored, err := txn.DecodeIntent(value)
		if err != nil {
			return nil, fmt.Errorf("an intent in partition-%d: %w", key.Partition, err)
		}
		i := Intent{Transaction: stored.ID.String(), Partition: int(key.Partition), Home: int(stored.ID.Home), Decided: decided[stored.ID]}
		for _, name := range stored.Keys {
			i.Keys = append(i.Keys, string(name))
		}
		intents = append(intents, i)
	}
	slices.SortFunc(intents, func(a, b Intent) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Transaction, b.Transaction))
	})
	return intents, nil
}
