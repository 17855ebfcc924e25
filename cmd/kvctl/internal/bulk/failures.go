package bulk

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// maxFailedKeys ends a write. With that many failures, the cause is probably not in the keys.
	maxFailedKeys = 1000
	// shownFailedKeys limits the keys that the final error names.
	shownFailedKeys = 10
	// maxConflicts limits the attempts to write a key that clients keep creating and deleting.
	maxConflicts = 100
)

var errContended = api.Errorf(api.CodeConflict, "clients created or deleted it during each of %d attempts", maxConflicts)

// failedKeys collects the keys that could not be written, so that they do not stop the other keys. It is
// safe for concurrent use.
type failedKeys struct {
	mu     sync.Mutex
	errors []error
}

// add records the failure of a key. It returns an error only if the whole write must end.
func (f *failedKeys) add(r Record, err error) error {
	if !isKeyError(err) {
		return fmt.Errorf("key %v: %w", r, err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errors = append(f.errors, fmt.Errorf("key %v: %w", r, err))
	if len(f.errors) >= maxFailedKeys {
		return fmt.Errorf("stopped after %d failed keys, such as %w", maxFailedKeys, f.errors[0])
	}
	return nil
}

// err returns the result of a write that has tried all keys.
func (f *failedKeys) err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.errors) == 0 {
		return nil
	}
	shown := f.errors[:min(len(f.errors), shownFailedKeys)]
	return fmt.Errorf("all keys were processed, but %d failed: %w", len(f.errors), errors.Join(shown...))
}

// isKeyError reports whether a request may succeed with other keys, or with fewer.
func isKeyError(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return false
	}
	if api.IsValueLost(err) {
		return true
	}
	switch e.Code {
	case api.CodeTooLarge, api.CodeBadRequest, api.CodeConflict:
		return true
	case api.CodeUnavailable: // otherwise, only the message distinguishes a corrupt key from an outage
		return strings.Contains(e.Message, "is damaged on this copy") || strings.Contains(e.Message, "is missing or damaged")
	default:
		return false
	}
}
