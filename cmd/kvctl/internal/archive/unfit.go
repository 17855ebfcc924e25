package archive

import (
	"fmt"
	"sync"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// keyTally counts the keys of a backup that the target cannot hold. Calls of add may be concurrent.
type keyTally struct {
	mu      sync.Mutex
	count   int
	example string
}

func (t *keyTally) add(r bulk.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.BeginsKey() {
		t.count++
		t.example = r.String()
	}
}

// err returns [bulk.ErrPartial] with the reason, or nil if there are no keys.
func (t *keyTally) err(reason string) error {
	if t.count == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s (keys: %d, such as %s)", bulk.ErrPartial, reason, t.count, t.example)
}

// fittingDB leaves out the records that a DB cannot hold.
func fittingDB(all bulk.Records) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		for r, err := range all {
			if (err != nil || r.FitsDB()) && !yield(r, err) {
				return
			}
		}
	}
}
