//go:build unix

package libraries_test

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/storagetest"
)

// The manual recommends these storages as models.
func TestRealStoragesFollowTheContract(t *testing.T) {
	limits := map[string]storagetest.Options{
		"files":      {MaxKeyBytes: maxFileKeyBytes, Timeout: 5 * time.Minute}, // an fsync for each item
		"PostgreSQL": {TextKeys: true},
	}
	for kind, open := range storages {
		t.Run(kind, func(t *testing.T) {
			storage, err := open(placesFor(t, kind)())
			must(t, err)
			must(t, storagetest.TestStorage(t.Context(), storage, limits[kind]))
		})
	}
}
