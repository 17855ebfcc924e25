package scan

import (
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// refuseCollections returns an error if a page has a collection. It is for a client that copies a
// partition and knows only strings. It would store an empty string.
func refuseCollections(page api.ScanAnswer) error {
	for _, item := range page.Items {
		if item.Type != "" {
			return api.Errorf(api.CodeConflict, "the key %.100q is a %s, which this client would lose: upgrade kvctl or the Go client, or send the header %s: %s",
				item.Key, item.Type, kvwire.HeaderCollections, kvwire.CollectionTypes)
		}
	}
	return nil
}
